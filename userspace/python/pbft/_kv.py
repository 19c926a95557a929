# SPDX-License-Identifier: GPL-2.0
"""Operations of the key-value store and their results. See Documentation/develop/store.rst."""
from __future__ import annotations

from dataclasses import dataclass
from struct import error as StructError
from struct import pack, unpack_from
from typing import Callable, Generic, Optional, TypeVar

from ._bytes import (KEY_MAX, LONG_KEY, LONG_VALUE, OPERATION_MAX, VALUE_MAX, Data, string,
                     to_bytes)
from ._library import library
from ._session import Answer, Logged, Way
from .errors import Denied, Error, Refused, UnexpectedAnswer

T = TypeVar("T")

_ALL = 2**32 - 1                        # limit for a LIST that returns as many records as fit
_OK, _NOT_FOUND, _CONFLICT, _INVALID = range(4)
_DENIED = b"\6"                         # PBFT_KV_DENIED, a reason that follows _INVALID


@dataclass(frozen=True)
class Operation(Generic[T]):
    """An encoded operation, and a function that decodes the status code and data of its result."""
    data: bytes
    way: Way
    meaning: Callable[[int, bytes], T]

    def result(self, answer: Answer) -> T:
        """Return the decoded result, or raise the error that it reports."""
        if isinstance(answer, Refused):
            result = answer.result
            if result[:1] != bytes([_INVALID]):
                raise _unexpected()
            kind = Denied if result[1:2] == _DENIED else Refused
            raise kind(library().pbft_kv_refusal(result, len(result)).decode(), result)
        if isinstance(answer, Error):
            raise answer
        if isinstance(answer, Logged):
            return self.meaning(_OK, b"")
        if not answer or answer[0] >= _INVALID:
            raise _unexpected()
        try:
            return self.meaning(answer[0], answer[1:])
        except (StructError, IndexError):
            raise _unexpected() from None


def _unexpected() -> UnexpectedAnswer:
    return UnexpectedAnswer("the cluster's answer is not from the key-value store: does it run "
                            "another service?")


def _key(key: Data) -> bytes:
    data = to_bytes(key)
    if not 1 <= len(data) <= KEY_MAX:
        raise ValueError(f"{LONG_KEY}, not {len(data)}")
    return string(data)


def _value(value: Data) -> bytes:
    data = to_bytes(value)
    if len(data) > VALUE_MAX:
        raise ValueError(f"{LONG_VALUE}, not {len(data)}")
    return string(data)


def _take(data: bytes, at: int) -> tuple[bytes, int]:
    """Return the string at an offset, and the offset after it."""
    end = at + 4 + int(unpack_from("<I", data, at)[0])
    if end > len(data):
        raise IndexError
    return data[at + 4:end], end


def put(key: Data, value: Data, logged: bool) -> Operation[None]:
    """Encode a PUT. With logged, it completes as soon as its order is final."""
    return Operation(b"\1" + _key(key) + _value(value), Way.APPEND if logged else Way.CALL,
                     lambda code, rest: None)


def get(key: Data) -> Operation[Optional[bytes]]:
    """Encode a GET, whose result is the value, or None if the key does not exist."""
    return Operation(b"\2" + _key(key), Way.READ,
                     lambda code, rest: None if code == _NOT_FOUND else _take(rest, 0)[0])


def delete(key: Data) -> Operation[bool]:
    """Encode a DELETE, whose result is False if the key did not exist."""
    return Operation(b"\3" + _key(key), Way.CALL, lambda code, rest: code == _OK)


def cas(key: Data, old: Optional[Data], new: Data) -> Operation[bool]:
    """Encode a compare-and-swap, whose result is False if the key had another value."""
    expected = b"\0" if old is None else b"\1" + _value(old)
    data = b"\4" + _key(key) + expected + _value(new)
    if len(data) > OPERATION_MAX:
        raise ValueError(f"old and new value together have less than {OPERATION_MAX} bytes")
    return Operation(data, Way.CALL, lambda code, rest: code == _OK)


Page = tuple[list[tuple[bytes, bytes]], bool]


def _records(_: int, rest: bytes) -> Page:
    at, found = 1, []
    while at < len(rest):
        key, at = _take(rest, at)
        value, at = _take(rest, at)
        found.append((key, value))
    if rest[0] and not found:
        raise IndexError
    return found, bool(rest[0])


def page(prefix: Data, after: Data) -> Operation[Page]:
    """Encode a LIST, whose result is as many records as fit, and whether there are more."""
    start, behind = to_bytes(prefix), to_bytes(after)
    if max(len(start), len(behind)) > KEY_MAX:
        raise ValueError(LONG_KEY)
    return Operation(b"\5" + string(start) + string(behind) + pack("<I", _ALL), Way.READ, _records)


FOLLOW_PAUSE = 0.1                      # seconds to pause after a poll that returned nothing


def follow(after: Data) -> Operation[Page]:
    """Encode a long poll for the service's published entries with names greater than `after`."""
    name = to_bytes(after)
    if len(name) > KEY_MAX:
        raise ValueError(LONG_KEY)
    return Operation(b"\0pbftfo\1" + name, Way.POLL, _records)
