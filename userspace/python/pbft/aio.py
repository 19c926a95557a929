# SPDX-License-Identifier: GPL-2.0
"""The client for asyncio."""
from __future__ import annotations

import asyncio
import os
import time
from collections import deque
from collections.abc import AsyncIterator
from dataclasses import dataclass
from operator import index
from types import TracebackType
from typing import Optional, TypeVar

from . import _kv
from ._bytes import Data, to_bytes
from ._session import NEVER, Answer, Path, Request, Session, Way, check_timeout, result_of
from .errors import Canceled, Error, Timeout

T = TypeVar("T")


@dataclass
class _Job:
    """An operation that is queued for submission."""
    request: Request
    end: Optional[float]                # of the loop's time
    answer: asyncio.Future[Answer]


class AsyncClient:
    """Like Client, but its methods are coroutines, and any number of them may run concurrently.

    The cluster executes them in the order in which they were called. One that is cancelled may
    still execute. A client belongs to the event loop that it was first used in. A child of fork()
    gets a session of its own, and needs its own event loop.
    """

    def __init__(self, cluster: Optional[Path] = None, key: Optional[Path] = None, *,
                 timeout: Optional[float] = 30) -> None:
        self.timeout = check_timeout(timeout)
        self._session = Session(cluster, key)
        self._loop: Optional[asyncio.AbstractEventLoop] = None
        self._loop_pid = 0
        self._timer: Optional[asyncio.Handle] = None
        self._jobs: deque[_Job] = deque()

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, kind: Optional[type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the session; outstanding operations raise Canceled. Closing twice is harmless."""
        if self._timer:
            self._timer.cancel()
        if self._loop and not self._session.closed and not self._loop_is_inherited():
            self._loop.remove_reader(self._session.fileno())
        self._session.close()
        while self._jobs:
            self._settle(self._jobs.popleft(), Canceled("the client is closed; not sent"))

    @property
    def id(self) -> int:
        """The id of this client in the cluster file."""
        return self._session.id

    # ---- any service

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
        """Return the result of what was appended. It must be one of the last 64 operations."""
        return result_of(await self._answer(Request(Way.RESULT, ticket=index(ticket))))

    # ---- the key-value store

    async def put(self, key: Data, value: Data, *, logged: bool = False) -> None:
        """Store a value under a key. With logged, return as soon as its order is final."""
        await self._run(_kv.put(key, value, logged))

    async def get(self, key: Data) -> Optional[bytes]:
        """Return the value of a key, or None if there is no such key."""
        return await self._run(_kv.get(key))

    async def delete(self, key: Data) -> bool:
        """Delete a key. Return False if there was none."""
        return await self._run(_kv.delete(key))

    async def cas(self, key: Data, old: Optional[Data], new: Data) -> bool:
        """Store new if the value is old; if old is None, if there is no such key."""
        return await self._run(_kv.cas(key, old, new))

    async def list(self, prefix: Data = b"",
                   after: Data = b"") -> AsyncIterator[tuple[bytes, bytes]]:
        """Iterate over keys and values with `async for`: see Client.list."""
        more = True
        while more:
            records, more = await self._run(_kv.page(prefix, after))
            for record in records:
                yield record
            if records:
                after = records[-1][0]

    # ---- behind them

    async def _run(self, operation: _kv.Operation[T]) -> T:
        return operation.result(await self._answer(Request(operation.way, operation.data)))

    async def _answer(self, request: Request) -> Answer:
        loop = asyncio.get_running_loop()
        if self._session.closed:
            raise Canceled("the client is closed")
        if self._loop_pid != os.getpid() and self._loop is not loop:
            self._session.own()
            self._jobs.clear()
            self._timer = None
            self._loop, self._loop_pid = loop, os.getpid()
            loop.add_reader(self._session.fileno(), self._turn)
        elif self._loop is not loop:
            raise RuntimeError("this client belongs to another event loop")
        end = None if self.timeout is None else loop.time() + self.timeout
        job = _Job(request, end, loop.create_future())
        self._jobs.append(job)
        self._admit()
        if end is None or not self._jobs:       # it is the last one there
            return await job.answer
        timer = loop.call_at(end, self._settle, job, Timeout(
            "earlier operations have no answer yet; this one was not sent"))
        try:
            return await job.answer
        finally:
            timer.cancel()

    def _loop_is_inherited(self) -> bool:
        """The parent's loop shares its epoll instance with this copy, so it must not be changed."""
        return self._loop_pid != os.getpid() and self._loop is not asyncio.get_running_loop()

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
        assert self._loop
        if self._timer:
            self._timer.cancel()
        due = self._session.deadline()
        self._timer = None if due == NEVER else self._loop.call_later(
            max(0, due - time.monotonic_ns()) / 1e9, self._turn)

    def _turn(self) -> None:
        assert self._loop
        if not self._session.poll():
            self._loop.remove_reader(self._session.fileno())
        self._admit()
