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


def page(prefix: Data, after: Data, keys: int = 0) -> Plan[_kv.Page]:
    """With `keys`, the page is an mvcc range. That is not limited to one reply in a round trip."""
    def request() -> mvcc.Get:
        start, end = _structs.bounds(prefix, None, True)
        if to_bytes(after):
            start = max(start, to_bytes(after) + b"\0")
        return mvcc.Get(start, end, limit=keys or _PAGE)
    return Plan(None if keys else lambda: _kv.page(prefix, after), request,
                lambda result: ([(record.key, record.value) for record in result], result.more),
                flags=_structs.NO_COUNT | _structs.PAGED)
