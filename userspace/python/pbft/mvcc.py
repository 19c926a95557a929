# SPDX-License-Identifier: GPL-2.0
"""Requests and results of the service mvcc. The package exports these names too."""
from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Optional, SupportsIndex, Union

from ._bytes import Data


@dataclass(frozen=True)
class Record:
    """One version of a key. lease is 0 if the key has none."""
    key: bytes
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int


@dataclass(frozen=True)
class Event:
    """A change of a key. record is None for a deletion; previous needs watch(previous=True)."""
    key: bytes
    revision: int
    record: Optional[Record]
    previous: Optional[Record]

    @property
    def type(self) -> str:
        """Either "put" or "delete"."""
        return "put" if self.record else "delete"

    @property
    def value(self) -> Optional[bytes]:
        """The new value, or None for a deletion."""
        return self.record.value if self.record else None


@dataclass(frozen=True)
class Result:
    """The result of a request. Iterating over it yields its records.

    revision is the store's revision after the request. records has the keys that a Get has read, or
    with previous=True the versions that a write has replaced. count is the number of keys in the
    range of a Get, or the number deleted. For a Txn, succeeded says whether its comparisons held
    and is also the result's truth value, and results has the results of the branch that ran.
    """
    revision: int
    records: list[Record] = field(default_factory=list)
    count: int = 0
    more: bool = False
    succeeded: bool = True
    results: list[Result] = field(default_factory=list)

    def __bool__(self) -> bool:
        return self.succeeded

    def __iter__(self) -> Iterator[Record]:
        return iter(self.records)


@dataclass(frozen=True)
class LeaseStatus:
    """The seconds until a lease expires, the seconds that a renewal grants, and its keys."""
    ttl: int
    granted_ttl: int
    keys: list[bytes]


@dataclass(frozen=True)
class Get:
    """Read one key, the range [key, end), or with prefix=True all keys that begin with `key`."""
    key: Data
    end: Optional[Data] = None
    prefix: bool = False
    revision: int = 0                   # read as of this revision; 0: the current one
    limit: int = 0                      # most records to return; 0: no limit
    keys_only: bool = False


@dataclass(frozen=True)
class Put:
    """Store a value. With a lease or its id, the key is deleted when the lease ends."""
    key: Data
    value: Data
    lease: SupportsIndex = 0
    previous: bool = False


@dataclass(frozen=True)
class Delete:
    """Delete the keys that a Get with these arguments would read."""
    key: Data
    end: Optional[Data] = None
    prefix: bool = False
    previous: bool = False


@dataclass(frozen=True)
class Comparison:
    """A condition for txn(), created by an expression such as value("a") == "1"."""
    field: int
    relation: int
    key: Data
    operand: Union[Data, SupportsIndex]

    def __bool__(self) -> bool:
        raise TypeError("a comparison is evaluated by the cluster: pass it to txn() in a list")


@dataclass(frozen=True)
class Txn:
    """Atomically run the `success` requests if all comparisons hold, else those in `failure`."""
    compare: Sequence[Comparison] = ()
    success: Sequence[Request] = ()
    failure: Sequence[Request] = ()


Request = Union[Get, Put, Delete, Txn]


class Field:
    """A property of a key, to be compared by ==, !=, < or >.

    For a key that does not exist, the version, revisions and lease are 0, and every comparison of
    the value fails.
    """

    def __init__(self, number: int, key: Data) -> None:
        self._number, self._key = number, key

    def __eq__(self, operand: Union[Data, SupportsIndex]) -> Comparison:  # type: ignore[override]
        return Comparison(self._number, 0, self._key, operand)

    def __gt__(self, operand: Union[Data, SupportsIndex]) -> Comparison:
        return Comparison(self._number, 1, self._key, operand)

    def __lt__(self, operand: Union[Data, SupportsIndex]) -> Comparison:
        return Comparison(self._number, 2, self._key, operand)

    def __ne__(self, operand: Union[Data, SupportsIndex]) -> Comparison:  # type: ignore[override]
        return Comparison(self._number, 3, self._key, operand)


def version(key: Data) -> Field:
    """The number of puts since the key was created."""
    return Field(1, key)


def create_revision(key: Data) -> Field:
    """The revision at which the key was created."""
    return Field(2, key)


def mod_revision(key: Data) -> Field:
    """The revision of the key's last put."""
    return Field(3, key)


def value(key: Data) -> Field:
    """The key's value."""
    return Field(4, key)


def lease_of(key: Data) -> Field:
    """The id of the key's lease."""
    return Field(5, key)
