# SPDX-License-Identifier: GPL-2.0
"""The watches, leases and locks that AsyncClient returns. See handles.py."""
from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, Optional

from ._bytes import Data
from ._coordinator import WatchState, deadline
from ._handles import LeaseBase, LockBase
from .errors import Canceled
from .mvcc import Event

if TYPE_CHECKING:
    from .aio import AsyncClient

# pylint: disable=protected-access


class AsyncWatch:
    """Like Watch, for `async for`. `async with` waits until the watch is created."""

    def __init__(self, client: AsyncClient, state: WatchState) -> None:
        self._client, self._state = client, state
        weakref.finalize(self, client._discarded.append, state)

    @property
    def revision(self) -> int:
        """The store's revision when the watch was created; 0 until then."""
        return self._state.created_at

    async def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """Return the next event, or None if there is none within timeout seconds."""
        state = self._state
        if not state.created_at:
            await self.__aenter__()
        end, events = deadline(timeout), state.events
        while ((events and state.lasts)
               or await self._client._drive_always(state.wait_for_event(end))):
            if events:
                event = events[0]
                del events[0]
                return event
        return None

    def close(self) -> None:
        """Stop watching, which also ends an iteration."""
        self._client._shielded(self._state.close)

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> Event:
        try:
            event = await self.next()
        except Canceled:
            raise StopAsyncIteration from None
        assert event
        return event

    async def __aenter__(self) -> AsyncWatch:
        await self._client._drive_always(self._state.wait_until_created(self._client.timeout))
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()


class AsyncLease(LeaseBase):
    """Like Lease, for `async with`. It is renewed only while the event loop runs."""

    def __init__(self, client: AsyncClient, ttl: float) -> None:
        super().__init__(ttl)
        self._client = client

    async def __aenter__(self) -> AsyncLease:
        earlier = self._state
        try:
            await self._client._drive(lambda owner: self._begin(owner, self._client.timeout))
            return self
        except BaseException:
            if self._state is not earlier:
                self._client._discard(self._state)
            raise

    async def __aexit__(self, kind: Optional[type[BaseException]], *exception: object) -> None:
        try:
            await self._client._drive_always(self._end(kind, self._client.timeout))
        except BaseException:
            self._client._discard(self._state)
            raise


class AsyncLock(LockBase):
    """Like Lock, for `async with`. Its lease is renewed only while the event loop runs."""

    def __init__(self, client: AsyncClient, name: Data, value: Data, ttl: float,
                 wait: Optional[float]) -> None:
        super().__init__(name, value, ttl, wait)
        self._client = client

    async def __aenter__(self) -> AsyncLock:
        earlier = self._state
        try:
            await self._client._drive(lambda owner: self._begin(owner, self._client.timeout))
            return self
        except BaseException:
            if self._state is not earlier:
                self._client._discard(self._state)
            raise

    async def __aexit__(self, kind: Optional[type[BaseException]], *exception: object) -> None:
        try:
            await self._client._drive_always(self._end(kind))
        except BaseException:
            self._client._discard(self._state)
            raise
