# SPDX-License-Identifier: GPL-2.0
"""libpbft.so.0 and those of its functions that are used here. See pbft_client(3)."""
from __future__ import annotations

import ctypes
import functools
from ctypes import POINTER, c_bool, c_char_p, c_int, c_size_t, c_uint8, c_uint32, c_uint64, c_void_p

from .errors import ConfigurationError

NAME = "libpbft.so.0"
NEVER = 2**64 - 1                       # the deadline that never passes
_TIMEOUT_MAX = 10**18                   # ns

# void done(void *arg, int err, uint8_t status, const void *result, uint32_t len)
DONE = ctypes.CFUNCTYPE(None, c_void_p, c_int, c_uint8, c_void_p, c_uint32)


class StandingStruct(ctypes.Structure):
    """struct pbft_standing"""
    _fields_ = [("compared", c_uint64), ("wrong", c_uint64), ("incomparable", c_bool),
                ("machine", ctypes.c_char * 128)]


_SUBMIT = [c_void_p, c_char_p, c_uint32, c_uint64, DONE, c_void_p]
_FUNCTIONS = {
    "pbft_cluster_find": (c_int, [c_char_p, c_size_t, c_char_p, c_size_t]),
    "pbft_cluster_open": (c_int, [POINTER(c_void_p), c_char_p, c_char_p, c_size_t]),
    "pbft_cluster_close": (None, [c_void_p]),
    "pbft_cluster_client_id": (c_int, [c_void_p, c_char_p, POINTER(c_uint32)]),
    "pbft_cluster_is_shareable": (c_int, [c_void_p, c_uint32]),
    "pbft_cluster_hides": (c_int, [c_void_p, c_char_p, c_char_p, c_size_t]),
    "pbft_key_find": (c_int, [c_char_p, c_char_p, c_size_t, c_char_p, c_size_t]),
    "pbft_key_load": (c_int, [c_char_p, c_bool, c_char_p, c_char_p, c_size_t]),
    "pbft_key_public": (c_int, [c_char_p, c_char_p]),
    "pbft_client_open": (c_int, [POINTER(c_void_p), c_void_p, c_uint32, c_char_p]),
    "pbft_client_close": (None, [c_void_p]),
    "pbft_client_submit": (c_int, _SUBMIT),
    "pbft_client_read": (c_int, _SUBMIT),
    "pbft_client_long_poll": (c_int, _SUBMIT),
    "pbft_client_append": (c_int, [*_SUBMIT, POINTER(c_uint64)]),
    "pbft_client_result": (c_int, [c_void_p, c_uint64, c_uint64, DONE, c_void_p]),
    "pbft_client_fd": (c_int, [c_void_p]),
    "pbft_client_deadline": (c_uint64, [c_void_p]),
    "pbft_client_poll": (c_int, [c_void_p, c_uint64]),
    "pbft_client_standing": (c_int, [c_void_p, c_uint32, POINTER(StandingStruct), c_size_t]),
    "pbft_client_explain": (c_char_p, [c_void_p, c_int]),
    "pbft_client_strerror": (c_char_p, [c_int]),
    "pbft_receipt_fetch": (c_int, [c_void_p, c_char_p, c_size_t, c_uint64, c_void_p, c_char_p]),
    "pbft_receipt_verify": (c_int, [c_void_p, c_char_p, c_size_t, c_void_p, c_char_p, c_char_p]),
    "free": (None, [c_void_p]),
    "pbft_kv_refusal": (c_char_p, [c_char_p, c_uint32]),
}


@functools.lru_cache(maxsize=None)
def library() -> ctypes.CDLL:
    """Load the library once, when the first client needs it."""
    try:
        lib = ctypes.CDLL(NAME)
        for name, (result, arguments) in _FUNCTIONS.items():
            function = getattr(lib, name)
            function.restype = result
            function.argtypes = arguments
    except (OSError, AttributeError) as err:
        raise ConfigurationError(f"{NAME} cannot be used: {err}. Is it installed, and has "
                                 "ldconfig run?") from None
    return lib


def nanoseconds(seconds: float) -> int:
    """Convert a timeout to ns. Never return 0, which libpbft would take as no limit."""
    return int(min(max(seconds * 1e9, 1), _TIMEOUT_MAX))
