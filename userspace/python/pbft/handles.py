# SPDX-License-Identifier: GPL-2.0
"""The watches, leases and locks that Client returns."""
from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, Optional

from ._bytes import Data
from ._coordinator import WatchState, deadline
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
        weakref.finalize(self, client._driver.discarded.append, state)

    def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """Return the next event, or None if there is none within timeout seconds."""
        state = self._state
        end, events = deadline(timeout), state.events
        while (events and state.lasts) or self._client._drive(lambda _: state.wait_for_event(end)):
            # Python runs handlers and other threads only at calls and at the end of a loop.
            if events:
                event = events[0]
                del events[0]
                return event
        return None

    def close(self) -> None:
        """Stop watching. Another thread may call this to end an iteration."""
        self._client._driver.discard(self._state)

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
        earlier = self._state
        try:
            self._client._drive(lambda owner: self._begin(owner, self._client.timeout))
            return self
        except BaseException:
            if self._state is not earlier:
                self._client._driver.discard(self._state)
            raise

    def __exit__(self, kind: Optional[type[BaseException]], *exception: object) -> None:
        try:
            self._client._driver.clean_up(self._end(kind, self._client.timeout))
        except BaseException:
            self._client._driver.discard(self._state)
            raise


class Lock(LockBase):
    __doc__ = LockBase.__doc__

    def __init__(self, client: Client, name: Data, value: Data, ttl: float,
                 wait: Optional[float]) -> None:
        super().__init__(name, value, ttl, wait)
        self._client = client

    def __enter__(self) -> Lock:
        earlier = self._state
        try:
            self._client._drive(lambda owner: self._begin(owner, self._client.timeout))
            return self
        except BaseException:
            if self._state is not earlier:
                self._client._driver.discard(self._state)
            raise

    def __exit__(self, kind: Optional[type[BaseException]], *exception: object) -> None:
        try:
            self._client._driver.clean_up(self._end(kind))
        except BaseException:
            self._client._driver.discard(self._state)
            raise
