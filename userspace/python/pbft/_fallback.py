# SPDX-License-Identifier: GPL-2.0
"""Repeats key-value operations as mvcc requests if a key or value is too large for them.

The service mvcc accepts the operations of the plain key-value store, but allows larger keys and
values in its own requests.
"""
from __future__ import annotations

from typing import Optional

from . import _structs, mvcc
from ._bytes import Data, to_bytes
from ._coordinator import Coordinator, Steps
from ._kv import Page
from .errors import Error, Refused

_PROBE = 5                              # timeout in seconds of the probe for the service mvcc
_PAGE = 256                             # keys that one request lists


def is_needed(error: Exception) -> bool:
    """Has the cluster refused a plain read because a key or value is too large for it?"""
    return isinstance(error, Refused) and error.result == b"\3\5"


def check_service(owner: Coordinator, error: Exception) -> Steps[None]:
    """Raise `error`, unless the failed operation should be retried as an mvcc request."""
    if is_needed(error):
        return
    if not isinstance(error, ValueError):
        raise error
    try:
        yield from owner.revision(_PROBE)
    except Error:
        raise error from None


def value_of(result: mvcc.Result) -> Optional[bytes]:
    return result.records[0].value if result.records else None


def cas(key: Data, old: Optional[Data], new: Data) -> mvcc.Txn:
    return mvcc.Txn([mvcc.version(key) == 0 if old is None else mvcc.value(key) == old],
                    [mvcc.Put(key, new)])


def page(owner: Coordinator, prefix: Data, after: Data, timeout: Optional[float]) -> Steps[Page]:
    start, end = _structs.bounds(prefix, None, True)
    if to_bytes(after):
        start = max(start, to_bytes(after) + b"\0")
    result = yield from owner.run(mvcc.Get(start, end, limit=_PAGE), timeout, _structs.NO_COUNT)
    return [(record.key, record.value) for record in result], result.more
