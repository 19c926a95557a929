# SPDX-License-Identifier: GPL-2.0
"""The client for programs without an event loop."""
from __future__ import annotations

import os
import select
import threading
import time
import weakref
from collections.abc import Iterator
from operator import index
from types import TracebackType
from typing import Optional, TypeVar

from . import _kv
from ._bytes import Data, to_bytes
from ._session import NEVER, Answer, Path, Request, Session, Way, check_timeout, result_of
from .errors import Timeout

T = TypeVar("T")


class Client:
    """A client of a cluster, for one operation at a time.

    Without arguments it finds the cluster file and its private key as the tools do: PBFT_CLUSTER
    and PBFT_KEY name them, else they are /etc/pbft/cluster.conf and /etc/pbft/client.key. An
    operation may take timeout seconds, or any time if that is None.

    Any number of threads may share it, and wait for one another. Up to 128 clients may use one key
    at a time. A child of fork() gets a session of its own when it first uses the client.
    """

    def __init__(self, cluster: Optional[Path] = None, key: Optional[Path] = None, *,
                 timeout: Optional[float] = 30) -> None:
        self.timeout = check_timeout(timeout)
        self._lock = threading.Lock()
        self._session = Session(cluster, key)
        _clients.add(self)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: Optional[type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()

    def close(self) -> None:
        """Close the session. Closing twice is harmless."""
        with self._lock:
            self._session.close()

    @property
    def id(self) -> int:
        """The id of this client in the cluster file."""
        return self._session.id

    # ---- any service

    def call(self, operation: Data) -> bytes:
        """Execute an operation, and return its result."""
        return result_of(self._answer(Request(Way.CALL, to_bytes(operation))))

    def read(self, operation: Data) -> bytes:
        """Execute a read-only operation, which may be faster than call()."""
        return result_of(self._answer(Request(Way.READ, to_bytes(operation))))

    def append(self, operation: Data) -> int:
        """Return as soon as the order of an operation is final, with a ticket for result().

        The operation executes once, and all later operations see it. The service may still
        refuse it. Refused is raised here only if the refusal is known first, as when the
        store is full.
        """
        request = Request(Way.APPEND, to_bytes(operation))
        result_of(self._answer(request))
        return request.ticket

    def result(self, ticket: int) -> bytes:
        """Return the result of what was appended. It must be one of the last 64 operations."""
        return result_of(self._answer(Request(Way.RESULT, ticket=index(ticket))))

    # ---- the key-value store

    def put(self, key: Data, value: Data, *, logged: bool = False) -> None:
        """Store a value under a key. With logged, return as soon as its order is final."""
        self._run(_kv.put(key, value, logged))

    def get(self, key: Data) -> Optional[bytes]:
        """Return the value of a key, or None if there is no such key."""
        return self._run(_kv.get(key))

    def delete(self, key: Data) -> bool:
        """Delete a key. Return False if there was none."""
        return self._run(_kv.delete(key))

    def cas(self, key: Data, old: Optional[Data], new: Data) -> bool:
        """Store new if the value is old; if old is None, if there is no such key.

        Return whether it was stored.
        """
        return self._run(_kv.cas(key, old, new))

    def list(self, prefix: Data = b"", after: Data = b"") -> Iterator[tuple[bytes, bytes]]:
        """Iterate in key order over the records whose keys begin with prefix and follow after.

        Records are fetched page by page, so concurrent writes may or may not be included.
        """
        more = True
        while more:
            records, more = self._run(_kv.page(prefix, after))
            yield from records
            if records:
                after = records[-1][0]

    # ---- behind them

    def _run(self, operation: _kv.Operation[T]) -> T:
        return operation.result(self._answer(Request(operation.way, operation.data)))

    def _answer(self, request: Request) -> Answer:
        end = NEVER if self.timeout is None else time.monotonic_ns() + int(
            min(self.timeout, 10**9) * 10**9)
        answers: list[Answer] = []
        with self._lock:
            # Abandoned operations keep their slot until they complete.
            while not self._session.submit(request, self.timeout, answers.append):
                if time.monotonic_ns() >= end:
                    raise Timeout("earlier operations have no answer yet; this one was not sent")
                self._turn(end)
            while not answers:
                self._turn(NEVER)
        return answers[0]

    def _turn(self, end: int) -> None:
        """Wait for a reply or a deadline, and process it. Python handles signals meanwhile."""
        due = min(self._session.deadline(), end)
        waiter = select.poll()
        waiter.register(self._session.fileno(), select.POLLIN)
        waiter.poll(None if due == NEVER else max(0, due - time.monotonic_ns()) / 1e6)
        self._session.poll()

    def _after_fork(self) -> None:
        """A thread that held the lock does not exist in the child, and would never release it."""
        if self._lock.locked():
            self._lock = threading.Lock()
            self._session.abandon()


_clients: weakref.WeakSet[Client] = weakref.WeakSet()


def _after_fork_in_child() -> None:
    for client in _clients:
        client._after_fork()  # pylint: disable=protected-access


os.register_at_fork(after_in_child=_after_fork_in_child)
