# SPDX-License-Identifier: GPL-2.0
"""What the watches, leases and locks of Client and AsyncClient have in common."""
from __future__ import annotations

from typing import Optional

from ._bytes import Data
from ._coordinator import Coordinator, KeepaliveState, LockState, Steps
from .errors import Canceled, LeaseNotFound, LockLost, Timeout

_EXIT_WAIT = 1.0                        # seconds


def _patience(kind: Optional[type[BaseException]], limit: float) -> float:
    """Return how long the end of a with block waits for the cluster.

    A program that is exiting does not wait out an outage, because its lease expires anyway.
    """
    exiting = kind and issubclass(kind, (KeyboardInterrupt, SystemExit))
    return min(limit, _EXIT_WAIT) if exiting else limit


class LeaseBase:
    """A lease that is renewed while its with block runs, and revoked at its end."""

    def __init__(self, ttl: float) -> None:
        self.id = 0
        self._ttl = ttl
        self._state: Optional[KeepaliveState] = None

    def __index__(self) -> int:
        if not self.id:
            raise ValueError("the lease is granted when its with block is entered")
        return self.id

    @property
    def ended(self) -> bool:
        """Is the lease known to have expired, or to have been revoked?"""
        return bool(self._state and not self._state.lasts)

    def _begin(self, owner: Coordinator, timeout: Optional[float]) -> Steps[None]:
        self.id = yield from owner.grant(self._ttl, timeout)
        self._state = KeepaliveState(owner, self.id)

    def _end(self, kind: Optional[type[BaseException]], timeout: Optional[float]) -> Steps[None]:
        """Revoke the lease. A timeout is not an error, because the lease then expires anyway."""
        if not self._state or not self._state.handle:
            return
        self._state.close()
        limit = min(timeout or self._ttl, self._ttl)
        try:
            yield from self._state.owner.revoke(self.id, _patience(kind, limit))
        except (LeaseNotFound, Timeout, Canceled):
            pass


class LockBase:
    """A lock that is held while its with block runs.

    The attribute token is a fencing token: it is larger than that of every earlier holder. A
    process that is paused can lose its lock without noticing, so the protected resource should
    refuse a token below one that it has seen. The end of the block raises LockLost if the lock was
    lost meanwhile.
    """

    def __init__(self, name: Data, value: Data, ttl: float, wait: Optional[float]) -> None:
        self.token = 0
        self.lease = 0                  # id of the lock's lease; keys put with it end with the lock
        self._arguments = name, value, ttl
        self._wait = wait
        self._state: Optional[LockState] = None

    @property
    def held(self) -> bool:
        """Has the lock been acquired, and is it neither overdue nor known to be lost?"""
        state = self._state
        return bool(state and state.token and state.lasts and not state.loss)

    def _begin(self, owner: Coordinator, timeout: Optional[float]) -> Steps[None]:
        if self._state and self._state.handle:
            raise RuntimeError("this lock is in use already; call lock() once for each contender")
        self._state = LockState(owner, *self._arguments)
        yield from self._state.acquire(timeout, self._wait)
        self.token, self.lease = self._state.token, self._state.lease

    def _end(self, kind: Optional[type[BaseException]]) -> Steps[None]:
        if not self._state:
            return
        error = self._state.loss
        yield from self._state.release(_patience(kind, self._state.ttl))
        if isinstance(error, LockLost) and not kind:
            raise error
