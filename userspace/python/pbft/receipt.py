# SPDX-License-Identifier: GPL-2.0
"""Receipts, which prove a key's value and its author to an outsider. See pbft_ledger(3)."""
from __future__ import annotations

import contextlib
import ctypes
import errno
import os
from collections.abc import Iterator
from ctypes import POINTER, c_bool, c_char, c_int64, c_uint32, c_uint64, c_void_p
from dataclasses import dataclass
from typing import Optional

from ._bytes import Data, printable, to_bytes
from ._library import library, nanoseconds
from ._session import Path, Session, find
from ._structs import View
from .errors import (ConfigurationError, Denied, Error, InvalidProof, Refused, Timeout,
                     UnexpectedAnswer)

_WHY = 400                              # PBFT_PROOF_WHY_MAX
_KEY_NOT_FOUND = 8
_CLASSES: dict[int, type[Exception]] = {
    16: UnexpectedAnswer, 17: Denied, -errno.ETIMEDOUT: Timeout, -errno.EBADMSG: InvalidProof,
    -errno.EINVAL: ValueError, -errno.EOPNOTSUPP: Refused,
}


@dataclass(frozen=True)
class Receipt:
    """What a receipt proves. Times are in ns since 1970, and what is not known is 0 or empty.

    The client `client`, which had the name `name` and the key `public_key`, wrote `value` at
    `revision` and `time`. The key still had it at `held_revision` and `held_time`.
    """
    key: bytes
    value: bytes
    revision: int
    time: int
    client: int
    public_key: str
    name: str
    held_revision: int
    held_time: int
    epoch: int                          # of the voters that have signed
    crash_only: bool                    # they trust each other
    restored: bool                      # the cluster has begun with a snapshot
    unconfirmed: bool                   # no quorum had signed that
    fingerprint: str


class _Struct(ctypes.Structure):
    """struct pbft_receipt, with the fields of its author"""
    _fields_ = [("key", View), ("value", View), ("revision", c_int64), ("time", c_uint64),
                ("client", c_uint32), ("public_key", c_char * 45), ("name", c_char * 101),
                ("held_revision", c_int64), ("held_time", c_uint64), ("epoch", c_uint32),
                ("crash_only", c_bool), ("restored", c_bool), ("unconfirmed", c_bool),
                ("fingerprint", c_char * 65)]


def _check(err: int, why: ctypes.Array[c_char]) -> None:
    if err:
        raise _CLASSES.get(err, Refused if err > 0 else Error)(printable(why.value))


@contextlib.contextmanager
def _cluster_file(path: Optional[str]) -> Iterator[c_void_p]:
    cluster, why = c_void_p(), ctypes.create_string_buffer(_WHY)
    if path and library().pbft_cluster_open(ctypes.byref(cluster), os.fsencode(path), why, _WHY):
        raise ConfigurationError(printable(why.value))
    try:
        yield cluster
    finally:
        library().pbft_cluster_close(cluster)


def fetch(session: Session, key: Data, timeout: Optional[float]) -> Optional[str]:
    """Get a receipt through a client of its own, because libpbft blocks that meanwhile."""
    lib, name, text = library(), to_bytes(key), c_void_p()
    why = ctypes.create_string_buffer(_WHY)
    with _cluster_file(session.cluster_file) as cluster, session.sibling(cluster) as client:
        err = lib.pbft_receipt_fetch(client, name, len(name),
                                     0 if timeout is None else nanoseconds(timeout),
                                     ctypes.byref(text), why)
    if err == _KEY_NOT_FOUND:
        return None
    _check(err, why)
    receipt = ctypes.string_at(text).decode()
    lib.free(text)
    return receipt


def verify_receipt(receipt: Data, cluster: Optional[Path] = None, *,
                   fingerprint: Optional[str] = None) -> Receipt:
    """Return what the receipt proves, or raise InvalidProof. This needs no key and no network.

    It trusts the cluster file, of any epoch, or the cluster's fingerprint. Without either it
    finds the cluster file as a client does.
    """
    lib, text, result = library(), to_bytes(receipt), POINTER(_Struct)()
    why = ctypes.create_string_buffer(_WHY)
    path = None if fingerprint and cluster is None else find(cluster, lib.pbft_cluster_find)
    with _cluster_file(path) as trusted:
        _check(lib.pbft_receipt_verify(ctypes.byref(result), text, len(text), trusted,
                                       None if fingerprint is None else fingerprint.encode(),
                                       why), why)
    r = result.contents
    proved = Receipt(ctypes.string_at(r.key.data, r.key.len),
                     ctypes.string_at(r.value.data, r.value.len), r.revision, r.time, r.client,
                     r.public_key.decode(), r.name.decode(), r.held_revision, r.held_time, r.epoch,
                     r.crash_only, r.restored, r.unconfirmed, r.fingerprint.decode())
    lib.free(result)
    return proved
