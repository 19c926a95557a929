# SPDX-License-Identifier: GPL-2.0
"""Repeats key-value operations as mvcc requests if a key or value is too large for them.

The service mvcc accepts the operations of the plain key-value store, but allows larger keys and
values in its own requests.
"""
from __future__ import annotations

from dataclasses import dataclass
from operator import index
from typing import Callable, Generic, Optional, SupportsIndex, TypeVar

from . import _kv, _structs, mvcc
from ._bytes import Data, to_bytes
from ._coordinator import Coordinator, Steps
from .errors import Refused, UnexpectedAnswer

T = TypeVar("T")

_PAGE = 256                             # keys that one request lists, unless their size is known
_PAGE_BYTES, _PAGE_MAX = 4 << 20, 8192  # the aim and the limit if it is


def is_needed(error: Exception) -> bool:
    """Has the cluster refused a plain read because a key or value is too large for it?"""
    return isinstance(error, Refused) and error.result == b"\3\5"


def check_service(owner: Coordinator, error: Exception, timeout: Optional[float]) -> Steps[None]:
    """Raise `error`, unless the failed operation should be retried as an mvcc request.

    Only the cluster knows which limits apply. If it does not answer, that is the error.
    """
    if is_needed(error):
        return
    if not isinstance(error, ValueError):
        raise error
    if not (yield from runs_mvcc(owner, timeout)):
        raise error


@dataclass
class Plan(Generic[T]):
    """An operation in both forms. A client runs `plain`, and `steps()` if that raises `errors`."""
    plain: Optional[Callable[[], _kv.Operation[T]]]     # None: only the service mvcc can do it
    request: Callable[[], mvcc.Request]
    meaning: Callable[[mvcc.Result], T]
    errors: tuple[type[Exception], ...] = (ValueError, Refused)
    flags: int = 0

    def steps(self, owner: Coordinator, timeout: Optional[float]) -> Steps[T]:
        return self.meaning((yield from owner.run(self.request(), timeout, self.flags)))


def put(key: Data, value: Data, logged: bool, lease: SupportsIndex) -> Plan[None]:
    return Plan(None if index(lease) else lambda: _kv.put(key, value, logged),
                lambda: mvcc.Put(key, value, lease), lambda result: None, (ValueError,))


def get(key: Data, revision: int) -> Plan[Optional[bytes]]:
    return Plan(None if revision else lambda: _kv.get(key),
                lambda: mvcc.Get(key, revision=revision),
                lambda result: result.records[0].value if result.records else None)


def delete(key: Data, prefix: bool) -> Plan[bool]:
    return Plan(None if prefix else lambda: _kv.delete(key),
                lambda: mvcc.Delete(key, prefix=prefix), lambda result: bool(result.count),
                (ValueError,))


def cas(key: Data, old: Optional[Data], new: Data) -> Plan[bool]:
    def request() -> mvcc.Txn:
        return mvcc.Txn([mvcc.version(key) == 0 if old is None else mvcc.value(key) == old],
                        [mvcc.Put(key, new)])
    return Plan(lambda: _kv.cas(key, old, new), request, bool)


def runs_mvcc(owner: Coordinator, timeout: Optional[float]) -> Steps[bool]:
    try:
        yield from owner.revision(timeout)
    except (Refused, UnexpectedAnswer):
        return False
    return True


def page_keys(records: list[tuple[bytes, bytes]]) -> int:
    """Return how many keys the next page should have, if they resemble these."""
    size = sum(len(key) + len(value) for key, value in records)
    return max(1, min(_PAGE_MAX, _PAGE_BYTES * len(records) // max(size, 1)))


class Listing:
    """The progress of list(). A client passes the result of each page() to accept().

    The first page is a plain LIST, which any service has. If the service is mvcc and there are more
    pages, the listing begins again with ranges, which are all read at the revision of the first.
    """

    def __init__(self, prefix: Data, after: Data) -> None:
        self.more = True
        self._prefix, self._after = prefix, after
        self._is_first = True
        self._keys = 0                  # of the next range; 0: the pages are plain
        self._revision = 0

    def page(self) -> Plan[_kv.Page]:
        return Plan(None if self._keys else lambda: _kv.page(self._prefix, self._after),
                    self._request, self._meaning, flags=_structs.NO_COUNT | _structs.PAGED)

    def _request(self) -> mvcc.Get:
        start, end = _structs.bounds(self._prefix, None, True)
        if to_bytes(self._after):
            start = max(start, to_bytes(self._after) + b"\0")
        return mvcc.Get(start, end, revision=self._revision, limit=self._keys or _PAGE)

    def _meaning(self, result: mvcc.Result) -> _kv.Page:
        self._revision = self._revision or result.revision
        return [(record.key, record.value) for record in result], result.more

    def accept(self, page: _kv.Page, owner: Coordinator,
               timeout: Optional[float]) -> Steps[list[tuple[bytes, bytes]]]:
        """Return those records of the page that belong to the listing."""
        records, self.more = page
        is_first, self._is_first = self._is_first, False
        if self._revision:
            self._keys = page_keys(records)
        elif is_first and self.more and (yield from runs_mvcc(owner, timeout)):
            self._keys = page_keys(records)
            return []
        if records:
            self._after = records[-1][0]
        return records
