# SPDX-License-Identifier: GPL-2.0
"""Conversion of keys, values and operations, for clients and services."""
from __future__ import annotations

from struct import pack
from typing import Union

Data = Union[bytes, bytearray, memoryview, str]

KEY_MAX = 256
VALUE_MAX = 59 * 1024
OPERATION_MAX = 60 * 1024               # also the limit for a result

LONG_KEY = f"a key has 1 to {KEY_MAX} bytes"
LONG_VALUE = f"a value has at most {VALUE_MAX} bytes"
LONG_OPERATION = f"an operation has at most {OPERATION_MAX} bytes"
LONG_RESULT = f"a result has at most {OPERATION_MAX} bytes"


def to_bytes(data: Data) -> bytes:
    """Return bytes unchanged, and encode text as UTF-8."""
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"expected bytes or str, not {type(data).__name__}")


def printable(data: bytes) -> str:
    """Return untrusted bytes as one line of text, with control characters escaped."""
    text = data.decode(errors="backslashreplace")
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in text)


def string(data: bytes) -> bytes:
    """Return the bytes prefixed with their length."""
    return pack("<I", len(data)) + data
