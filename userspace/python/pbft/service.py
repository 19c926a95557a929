# SPDX-License-Identifier: GPL-2.0
"""Write a custom service, which pbftd runs on each replica.

This example counts how often a name was sent::

    #!/usr/bin/python3
    from pbft import service

    def count(state: service.State, name: bytes, about: service.About) -> bytes:
        number = int(state.get(name) or 0) + 1
        state.put(name, str(number))
        return b"%d" % number

    service.run("counter", count)

Each replica starts the same program with `pbftd --service exec:PROGRAM`. All must compute the
same results and state, so these may depend only on the operation, its metadata and the state.
Do not use a clock, random numbers, files, the network or the order of a set, and keep nothing
in memory between operations.

The function's return value is the operation's result. If it raises an exception, the
operation is refused and its writes are discarded. The client gets the text of a Refuse, but
only the name of any other exception, because that text may differ between machines. pbftd
logs the traceback once for each source location.

A MemoryError, RecursionError or OSError terminates the process and this replica, because
another machine may have more memory. Clients can send arbitrary bytes, so check their size
and depth before you parse them.
"""
from __future__ import annotations

import os
import sys
import traceback
from collections import deque
from collections.abc import Iterator
from struct import pack, unpack_from
from typing import BinaryIO, Callable, NamedTuple, Optional, Union

from ._bytes import (KEY_MAX, LONG_KEY, LONG_RESULT, LONG_VALUE, OPERATION_MAX, VALUE_MAX, Data,
                     string, to_bytes)

__all__ = ["About", "Refuse", "State", "run"]

_PROTOCOL = 1                           # protocol version; see Documentation/develop/services.rst
_DONE, _REFUSED = b"=\0", b"=\1"
_PAGES = 4                              # iterations that can take turns, as nested loops do
_OF_THIS_MACHINE = (MemoryError, RecursionError, OSError)


class Refuse(Exception):
    """Raise this to refuse the operation. The client gets the exception's text."""


class About(NamedTuple):
    """The metadata of an operation, which is the same on all replicas."""
    client: int                         # the sender's id; 0: unregistered, see State.open_key()
    time: int                           # agreed time in ns since 1970, which never decreases
    batch: int                          # sequence number of the operation's batch


class _Page:
    """The records that an iteration has read ahead."""

    def __init__(self, records: list[tuple[bytes, bytes]], more: bool) -> None:
        self.records = deque(records)
        self.size = len(records)
        self.more = more                # further records may follow

    def reaches(self, key: bytes) -> bool:
        return not self.more or (bool(self.records) and key <= self.records[-1][0])


class State:
    """What the service has stored: keys and values, in the order of keys.

    Keys have 1 to 256 bytes, values at most 60416. Text is encoded as UTF-8.
    """

    def __init__(self, reader: BinaryIO, writer: BinaryIO) -> None:
        self._reader = reader
        self._writer = writer
        # An older pbftd would take the frame l for a failure of the service.
        self._has_pages = "PBFT_PAGES" in os.environ
        # By the iteration's prefix and the key that it has last had. The idlest comes first.
        self._pages: dict[tuple[bytes, bytes], _Page] = {}

    def get(self, key: Data) -> Optional[bytes]:
        """Return the value of a key, or None if there is no such key."""
        answer = self._ask(b"g" + _key(key))
        return answer[2:] if answer[1] else None

    def put(self, key: Data, value: Data) -> None:
        """Store a value under a key."""
        data = _at_most(VALUE_MAX, to_bytes(value), LONG_VALUE)
        self._tell(b"p" + string(self._written(key)) + data)

    def delete(self, key: Data) -> None:
        """Delete a key, if it is there."""
        self._tell(b"d" + self._written(key))

    def list(self, prefix: Data = b"", after: Data = b"") -> Iterator[tuple[bytes, bytes]]:
        """Iterate over the records with this key prefix and a key above `after`.

        The loop may change the state, and will see keys that it adds after its current
        position.
        """
        start = _at_most(KEY_MAX, to_bytes(prefix), LONG_KEY)
        at = _at_most(KEY_MAX, to_bytes(after), LONG_KEY)
        while record := self._next(start, at):
            at = record[0]
            yield record

    def open_key(self) -> Optional[bytes]:
        """Return the public key of the operation's open client, or None for a registered one."""
        return self._ask(b"k")[2:] or None

    def _next(self, prefix: bytes, after: bytes) -> Optional[tuple[bytes, bytes]]:
        page = self._pages.pop((prefix, after), None)
        if not page or (page.more and not page.records):
            page = (self._read_page(prefix, after, 2 * page.size) if page and self._has_pages
                    else self._read_first(prefix, after))
        if not page.records:
            return None
        if len(self._pages) == _PAGES:
            del self._pages[next(iter(self._pages))]
        record = page.records.popleft()
        self._pages[prefix, record[0]] = page
        return record

    def _read_first(self, prefix: bytes, after: bytes) -> _Page:
        answer = self._ask(b"n" + string(prefix) + after)
        if not answer[1]:
            return _Page([], False)
        key, end = _string_at(answer, 2)
        return _Page([(key, answer[end:])], True)

    def _read_page(self, prefix: bytes, after: bytes, count: int) -> _Page:
        answer = self._ask(b"l" + pack("<I", count) + string(prefix) + after)
        records, at = [], 2
        while at < len(answer):
            key, at = _string_at(answer, at)
            value, at = _string_at(answer, at)
            records.append((key, value))
        return _Page(records, bool(answer[1]))

    def _written(self, key: Data) -> bytes:
        """Discard the pages that a write of this key makes wrong, and return it as bytes."""
        data = _key(key)
        for (prefix, after), page in tuple(self._pages.items()):
            if data > after and data.startswith(prefix) and page.reaches(data):
                del self._pages[prefix, after]
        return data

    def _take(self) -> bytes:
        """Return the next frame's type letter and payload, or nothing if pbftd has exited."""
        self._writer.flush()
        size = self._reader.read(4)
        return self._reader.read(*unpack_from("<I", size)) if len(size) == 4 else b""

    def _tell(self, frame: bytes) -> None:
        self._writer.write(pack("<I", len(frame)) + frame)

    def _ask(self, frame: bytes) -> bytes:
        self._tell(frame)
        answer = self._take()
        if answer[:1] != b"V":
            raise ConnectionError("pbftd does not answer")
        return answer


Execute = Callable[[State, bytes, About], Union[Data, None]]


def run(name: str, execute: Execute, *, publishes: str = "") -> None:
    """Run the service with this name until pbftd exits.

    The name has 1 to 15 letters a to z, digits and hyphens. It is stored with the state,
    which a service with another name cannot open. The program's output goes to the log of
    pbftd. A version may follow the name, as in "ledger@2", for pbftd --next-service.

    If `publishes` is not empty, clients may read the records with that key prefix by follow().
    """
    if os.isatty(0):
        raise SystemExit(f"{name} is a service: pbftd --service exec:{sys.argv[0]} runs it")
    writer = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)                       # send prints to stderr, so they cannot corrupt the frames
    sys.stdout = sys.stderr
    state = State(sys.stdin.buffer, writer)
    _serve(state, f"{name}\0{publishes}" if publishes else name, execute)


# pylint: disable=protected-access
def _serve(state: State, name: str, execute: Execute) -> None:
    if state._take()[:1] != b"H":
        raise ConnectionError("no hello from pbftd")
    state._tell(b"h" + pack("<I", _PROTOCOL) + name.encode())
    seen: set[tuple[str, int]] = set()
    while frame := state._take():
        if frame[:1] != b"B":
            raise ConnectionError(f"pbftd sent {frame[:1]!r}, which is not in protocol {_PROTOCOL}")
        number, time = unpack_from("<QQ", frame, 1)
        at = 17
        while at < len(frame):
            client, size = unpack_from("<II", frame, at)
            at += 8 + size
            about = About(client, time, number)
            state._tell(_result(state, execute, frame[at - size:at], about, seen))
            state._pages.clear()


def _result(state: State, execute: Execute, operation: bytes, about: About,
            seen: set[tuple[str, int]]) -> bytes:
    try:
        result = execute(state, operation, about)
        data = b"" if result is None else to_bytes(result)
        return _DONE + _at_most(OPERATION_MAX, data, LONG_RESULT)
    except _OF_THIS_MACHINE:
        raise
    except Refuse as err:
        return _REFUSED + str(err).encode(errors="replace")
    except Exception as err:  # pylint: disable=broad-except
        _report(err, seen)
        return _REFUSED + type(err).__name__.encode(errors="replace")


def _report(err: Exception, seen: set[tuple[str, int]]) -> None:
    """Log a traceback once per source location, because any client can trigger it repeatedly."""
    last = traceback.extract_tb(err.__traceback__)[-1]
    place = (last.filename, last.lineno or 0)
    if place not in seen:
        seen.add(place)
        traceback.print_exception(type(err), err, err.__traceback__)


def _string_at(frame: bytes, at: int) -> tuple[bytes, int]:
    """Return the string at this offset, and the offset behind it."""
    end = at + 4 + unpack_from("<I", frame, at)[0]
    return frame[at + 4:end], end


def _key(key: Data) -> bytes:
    data = to_bytes(key)
    if not 1 <= len(data) <= KEY_MAX:
        raise Refuse(LONG_KEY)
    return data


def _at_most(limit: int, data: bytes, why: str) -> bytes:
    if len(data) > limit:
        raise Refuse(why)
    return data
