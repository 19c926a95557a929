# SPDX-License-Identifier: GPL-2.0
"""The watches, leases and locks that Client returns."""
from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, Optional

from ._bytes import Data
from ._coordinator import WatchState
from ._handles import LeaseBase, LockBase
from .errors import Canceled
from .mvcc import Event

if TYPE_CHECKING:
    from .client import Client

# pylint: disable=protected-access


class Watch:
    """An iterator over events, which ends when the watch or its client is closed.

    It raises Compacted if the events that it needs have been compacted. The attribute revision is
    the store's revision when the watch was created.
    """

    def __init__(self, client: Client, state: WatchState) -> None:
        self._client, self._state = client, state
        self.revision = 0
        weakref.finalize(self, client._discarded.append, state)

    def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """Return the next event, or None if there is none within timeout seconds."""
        return self._client._drive(lambda _: self._state.next(timeout))

    def close(self) -> None:
        """Stop watching. Another thread may call this to end an iteration."""
        with self._client._lock:
            self._state.close()
            self._client._wake()

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Event:
        try:
            event = self.next()
        except Canceled:
            raise StopIteration from None
        assert event
        return event

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Lease(LeaseBase):
    __doc__ = LeaseBase.__doc__

    def __init__(self, client: Client, ttl: float) -> None:
        super().__init__(ttl)
        self._client = client

    def __enter__(self) -> Lease:
        self._client._drive(lambda owner: self._begin(owner, self._client.timeout))
        return self

    def __exit__(self, *exception: object) -> None:
        self._client._drive_always(self._end(self._client.timeout))


class Lock(LockBase):
    __doc__ = LockBase.__doc__

    def __init__(self, client: Client, name: Data, value: Data, ttl: float,
                 wait: Optional[float]) -> None:
        super().__init__(name, value, ttl, wait)
        self._client = client

    def __enter__(self) -> Lock:
        self._client._drive(lambda owner: self._begin(owner, self._client.timeout))
        return self

    def __exit__(self, kind: Optional[type[BaseException]], *exception: object) -> None:
        self._client._drive_always(self._end(kind is not None))
