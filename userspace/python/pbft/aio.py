# SPDX-License-Identifier: GPL-2.0
"""The client for asyncio."""
from __future__ import annotations

import asyncio
import inspect
import os
import time
from collections import deque
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from operator import index
from types import TracebackType
from typing import Any, Callable, Optional, SupportsIndex, TypeVar

from . import _fallback, _kv, _signals, receipt
from ._bytes import Data, to_bytes
from ._coordinator import Coordinator, Signal, Steps, Subscription, WatchState
from ._library import NEVER
from ._session import Answer, Path, Request, Session, Way, check_timeout, clients, result_of
from ._structs import bounds
from .aio_handles import AsyncLease, AsyncLock, AsyncWatch
from .errors import Canceled, Error, Timeout
from .mvcc import Comparison, Get, LeaseStatus, Record, Result, Txn
from .mvcc import Request as MvccRequest
from .standing import Standing

T = TypeVar("T")


@dataclass
class _Job:
    """An operation that is queued for submission."""
    request: Request
    end: Optional[float]                # deadline in loop.time(), or None
    answer: asyncio.Future[Answer]


class AsyncClient:
    """Like Client, but its methods are coroutines, and any number of them may run concurrently.

    The cluster executes them in the order in which they were called, except for those that need
    the service mvcc. One that is cancelled may still execute. A client belongs to the event loop
    that it was first used in. A child of fork() gets a session of its own, and needs its own loop.
    """

    def __init__(self, cluster: Optional[Path] = None, key: Optional[Path] = None, *,
                 timeout: Optional[float] = 30) -> None:
        self.timeout = check_timeout(timeout)
        self._session = Session(cluster, key)
        self._loop: Optional[asyncio.AbstractEventLoop] = None
        self._loop_pid = 0
        self._timer: Optional[asyncio.Handle] = None
        self._jobs: deque[_Job] = deque()
        # Watches that were garbage-collected, and must still be closed.
        self._discarded: deque[Subscription] = deque()
        clients.add(self)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, kind: Optional[type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the session; outstanding operations raise Canceled. Closing twice is harmless."""
        self._shielded(self._close)

    @property
    def id(self) -> int:
        """The id of this client in the cluster file."""
        return self._session.id

    def standings(self) -> Sequence[Standing]:
        """Return for each replica how many of its replies were compared, and were wrong."""
        return self._session.standings()

    # ---- operations of any service

    async def call(self, operation: Data) -> bytes:
        """Execute an operation, and return its result."""
        return result_of(await self._answer(Request(Way.CALL, to_bytes(operation))))

    async def read(self, operation: Data) -> bytes:
        """Execute a read-only operation, which may be faster than call()."""
        return result_of(await self._answer(Request(Way.READ, to_bytes(operation))))

    async def append(self, operation: Data) -> int:
        """Return as soon as the order of an operation is final, with a ticket for result().

        The operation executes once, and all later operations see it. The service may still
        refuse it. Refused is raised here only if the refusal is known first, as when the
        store is full.
        """
        request = Request(Way.APPEND, to_bytes(operation))
        result_of(await self._answer(request))
        return request.ticket

    async def result(self, ticket: int) -> bytes:
        """Return the result for a ticket of append(). Only the last 64 operations have one."""
        return result_of(await self._answer(Request(Way.RESULT, ticket=index(ticket))))

    async def follow(self, after: Data = b"") -> AsyncIterator[tuple[bytes, bytes]]:
        """Iterate for ever over the names and values of the entries that the service publishes."""
        while True:
            entries, _ = await self._run(_kv.follow(after))
            for entry in entries:
                yield entry
            if entries:
                after = entries[-1][0]
            else:
                await asyncio.sleep(_kv.FOLLOW_PAUSE)

    # ---- the key-value store

    async def put(self, key: Data, value: Data, *, logged: bool = False,
                  lease: SupportsIndex = 0) -> None:
        """Store a value under a key. With logged, return as soon as its order is final.

        With a lease of the service mvcc, the key is deleted when the lease ends.
        """
        await self._either(_fallback.put(key, value, logged, lease))

    async def get(self, key: Data, *, revision: int = 0) -> Optional[bytes]:
        """Return the key's value, or None if it is absent. `revision` needs the service mvcc."""
        return await self._either(_fallback.get(key, revision))

    async def delete(self, key: Data, *, prefix: bool = False) -> bool:
        """Delete a key, and return whether anything was deleted.

        With prefix=True, which needs the service mvcc, delete all keys that begin with `key`.
        """
        return await self._either(_fallback.delete(key, prefix))

    async def cas(self, key: Data, old: Optional[Data], new: Data) -> bool:
        """Store `new` if the key's value is `old`, or if `old` is None and the key does not exist.

        Return whether `new` was stored.
        """
        return await self._either(_fallback.cas(key, old, new))

    async def list(self, prefix: Data = b"",
                   after: Data = b"") -> AsyncIterator[tuple[bytes, bytes]]:
        """Iterate over keys and values with `async for`: see Client.list."""
        listing = _fallback.Listing(prefix, after)
        while listing.more:
            page = await self._either(listing.page())
            for entry in await self._drive(lambda owner: listing.accept(page, owner, self.timeout)):
                yield entry

    # ---- the service mvcc

    async def range(self, key: Data, end: Optional[Data] = None, *, prefix: bool = False,
                    revision: int = 0, limit: int = 0, keys_only: bool = False) -> Result:
        """Read the records of a range, all from one revision. See pbft.Get."""
        return await self._request(Get(key, end, prefix, revision, limit, keys_only))

    async def txn(self, compare: Sequence[Comparison] = (), success: Sequence[MvccRequest] = (),
                  failure: Sequence[MvccRequest] = ()) -> Result:
        """Atomically run the `success` requests if all comparisons hold, else those in `failure`.
        """
        return await self._request(Txn(compare, success, failure))

    async def revision(self) -> int:
        """Return the store's current revision."""
        return await self._drive(lambda owner: owner.revision(self.timeout))

    async def compact(self, revision: int) -> None:
        """Discard the history before this revision."""
        await self._drive(lambda owner: owner.compact(revision, self.timeout))

    async def receipt(self, key: Data) -> Optional[str]:
        """See Client.receipt()."""
        return await asyncio.to_thread(receipt.fetch, self._session, key, self.timeout)

    def watch(self, key: Data, end: Optional[Data] = None, *, prefix: bool = False,
              start: int = 0, previous: bool = False) -> AsyncWatch:
        """Iterate over the changes to a key range, from revision `start` or by default from now."""
        self._attach()
        watch = self._shielded(lambda: AsyncWatch(self, WatchState(
            self._session.mvcc(), *bounds(key, end, prefix), start, previous)))
        self._plan()
        return watch

    def lease(self, ttl: float) -> AsyncLease:
        """Return a context manager that keeps a lease alive. After a crash it expires in ttl s."""
        return AsyncLease(self, ttl)

    async def grant(self, ttl: float) -> int:
        """Return the id of a new lease, which expires unless renew() is called in time."""
        return await self._drive(lambda owner: owner.grant(ttl, self.timeout))

    async def renew(self, lease: SupportsIndex) -> int:
        """Renew the lease for its full TTL, and return that TTL in seconds."""
        return await self._drive(lambda owner: owner.renew(lease, self.timeout))

    async def revoke(self, lease: SupportsIndex) -> None:
        """End the lease, and delete its keys."""
        await self._drive(lambda owner: owner.revoke(lease, self.timeout))

    async def lease_status(self, lease: SupportsIndex) -> Optional[LeaseStatus]:
        """Return the remaining time and the keys of a lease, or None if it does not exist."""
        return await self._drive(lambda owner: owner.lease_status(lease, self.timeout))

    async def leases(self) -> Sequence[int]:
        """Return the ids of all leases."""
        return await self._drive(lambda owner: owner.leases(self.timeout))

    def lock(self, name: Data, ttl: float = 10, *, wait: Optional[float] = None) -> AsyncLock:
        """Return a context manager that holds a lock. Acquiring times out after `wait` seconds."""
        return AsyncLock(self, name, b"", ttl, wait)

    def elect(self, name: Data, value: Data, ttl: float = 10, *,
              wait: Optional[float] = None) -> AsyncLock:
        """Like lock(), and publish value as the leader while the lock is held."""
        return AsyncLock(self, name, value, ttl, wait)

    async def leader(self, name: Data) -> Optional[Record]:
        """Return the record of the elected leader, or None. Its create_revision is the token."""
        return await self._drive(lambda owner: owner.leader(name, self.timeout))

    # ---- internals

    def _shielded(self, work: Callable[..., T], *arguments: Any) -> T:
        """Run a step that does not wait, without being interrupted by a signal handler."""
        self._session.leave_parent()
        return _signals.shield(lambda: None, work, *arguments)

    def _discard(self, subscription: Optional[Subscription]) -> None:
        """Close a subscription without waiting for the cluster."""
        if subscription:
            self._shielded(subscription.close)
            self._plan()

    def _close(self) -> None:
        if self._loop and self._loop_is_ours() and not self._session.closed:
            self._loop.remove_reader(self._session.fileno())
            if self._timer:
                self._timer.cancel()
        self._session.close()
        while self._jobs and self._loop_is_ours():
            self._settle(self._jobs.popleft(), Canceled("the client is closed; not sent"))

    def _after_fork(self) -> None:
        """A running loop may be that of another thread, which may have been inside libpbft."""
        if self._loop and self._loop.is_running():
            self._session.leave_parent(intact=False)

    async def _either(self, plan: _fallback.Plan[T]) -> T:
        if plan.plain:
            try:
                return await self._run(plan.plain())
            except plan.errors as error:
                await self._check_service(error)
        return await self._drive(lambda owner: plan.steps(owner, self.timeout))

    async def _check_service(self, error: Exception) -> None:
        await self._drive(lambda owner: _fallback.check_service(owner, error, self.timeout))

    async def _request(self, request: MvccRequest) -> Result:
        return await self._drive(lambda owner: owner.run(request, self.timeout))

    async def _drive(self, begin: Callable[[Coordinator], Steps[T]]) -> T:
        self._attach()
        return await self._drive_always(begin(self._session.mvcc()))

    async def _drive_always(self, steps: Steps[T]) -> T:
        """Like _drive(), but also run the steps if the client is closed, as cleanup must."""
        try:
            while True:
                await self._wait(*self._shielded(steps.__next__))
        except StopIteration as stop:
            result: T = stop.value
            return result
        finally:
            if inspect.getgeneratorstate(steps) != inspect.GEN_CLOSED:
                self._shielded(steps.close)
            self._plan()

    async def _wait(self, signal: Signal, end: int) -> None:
        woken = asyncio.Event()
        signal.wakers.append(woken.set)
        timer = None if end == NEVER else asyncio.get_running_loop().call_later(
            (end - time.monotonic_ns()) / 1e9, signal.set)
        self._plan()
        try:
            await woken.wait()
        finally:
            if timer:
                timer.cancel()

    async def _run(self, operation: _kv.Operation[T]) -> T:
        return operation.result(await self._answer(Request(operation.way, operation.data)))

    def _attach(self) -> asyncio.AbstractEventLoop:
        """Register the session's socket with the running event loop, and return that loop."""
        loop = asyncio.get_running_loop()
        if self._session.closed:
            raise Canceled("the client is closed")
        if not self._loop_is_ours():
            if self._loop is loop:
                raise RuntimeError("a child of fork() needs an event loop of its own")
            self._shielded(self._session.own)
            self._jobs.clear()
            self._timer = None
            self._loop, self._loop_pid = loop, os.getpid()
            loop.add_reader(self._session.fileno(), self._turn)
        elif self._loop is not loop:
            raise RuntimeError("this client belongs to another event loop")
        return loop

    async def _answer(self, request: Request) -> Answer:
        loop = self._attach()
        end = None if self.timeout is None else loop.time() + self.timeout
        job = _Job(request, end, loop.create_future())
        if self._jobs or not self._submit(job):
            self._jobs.append(job)
        self._plan()
        # No timer is needed without a timeout, or if the queue is empty: the job was then
        # submitted, and libpbft enforces its timeout.
        if end is None or not self._jobs:
            return await job.answer
        timer = loop.call_at(end, self._settle, job, Timeout(
            "earlier operations have no answer yet; this one was not sent"))
        try:
            return await job.answer
        finally:
            timer.cancel()

    def _loop_is_ours(self) -> bool:
        """A child of fork() must leave its parent's loop alone: both share one epoll instance."""
        return self._loop_pid == os.getpid()

    @staticmethod
    def _settle(job: _Job, answer: Answer) -> None:
        if not job.answer.done():
            job.answer.set_result(answer)

    def _admit(self) -> None:
        """Submit queued operations until the window is full."""
        while self._jobs:
            job = self._jobs[0]
            if not job.answer.done() and not self._submit(job):
                break
            self._jobs.popleft()
        self._plan()

    def _submit(self, job: _Job) -> bool:
        assert self._loop
        left = None if job.end is None else max(job.end - self._loop.time(), 1e-9)
        try:
            return self._session.submit(job.request, left, lambda answer: self._settle(job, answer))
        except (Error, ValueError) as err:
            job.answer.set_exception(err)
            return True

    def _plan(self) -> None:
        """Schedule the next poll for the session's deadline, or now if it has data to send."""
        if not self._loop or not self._loop_is_ours():
            return
        due, earlier = 0 if self._discarded else self._session.deadline(), self._timer
        self._timer = None if due == NEVER else self._loop.call_later(
            max(0, due - time.monotonic_ns()) / 1e9, self._turn)
        if earlier:
            earlier.cancel()

    def _turn(self) -> None:
        if self._loop_is_ours():
            self._shielded(self._poll)

    def _poll(self) -> None:
        while self._discarded:
            self._discarded.pop().close()
        self._session.poll()
        self._admit()
