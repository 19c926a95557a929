# SPDX-License-Identifier: GPL-2.0
"""The client for programs without an event loop."""
from __future__ import annotations

import contextlib
import os
import select
import threading
import time
import weakref
from collections import deque
from collections.abc import Iterator, Sequence
from operator import index
from types import TracebackType
from typing import Callable, Optional, SupportsIndex, TypeVar

from . import _fallback, _kv
from ._bytes import Data, to_bytes
from ._coordinator import Coordinator, Steps, Subscription, WatchState, deadline
from ._library import NEVER
from ._session import Answer, Path, Request, Session, Way, check_timeout, result_of
from ._structs import bounds
from .errors import Canceled, Timeout
from .handles import Lease, Lock, Watch
from .mvcc import Comparison, Get, LeaseStatus, Record, Result, Txn
from .mvcc import Request as MvccRequest
from .standing import Standing

T = TypeVar("T")

_LONGEST_POLL = 3600_000                # ms


class Client:
    """A client of a cluster, whose methods block.

    Without arguments it finds the cluster file and its private key as the tools do: PBFT_CLUSTER
    and PBFT_KEY name them, else they are /etc/pbft/cluster.conf and /etc/pbft/client.key. An
    operation times out after `timeout` seconds, or never if that is None.

    Any number of threads may share it. Up to 128 clients may use one key at a time.
    A child of fork() gets a session of its own when it first uses the client.
    """

    def __init__(self, cluster: Optional[Path] = None, key: Optional[Path] = None, *,
                 timeout: Optional[float] = 30) -> None:
        self.timeout = check_timeout(timeout)
        self._session = Session(cluster, key)
        # Watches that were garbage-collected, and must still be closed.
        self._discarded: deque[Subscription] = deque()
        self._start_threading()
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
            self._wake()

    @property
    def id(self) -> int:
        """The id of this client in the cluster file."""
        return self._session.id

    def standings(self) -> Sequence[Standing]:
        """Return for each replica how many of its replies were compared, and were wrong."""
        with self._lock:
            self._session.own()
            if not self._polling:
                self._turn(0)           # take the replies that came after the last result
            return self._session.standings()

    # ---- operations of any service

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
        """Return the result for a ticket of append(). Only the last 64 operations have one."""
        return result_of(self._answer(Request(Way.RESULT, ticket=index(ticket))))

    def follow(self, after: Data = b"") -> Iterator[tuple[bytes, bytes]]:
        """Iterate for ever over the names and values of the entries that the service publishes."""
        while True:
            entries, _ = self._run(_kv.follow(after))
            yield from entries
            if entries:
                after = entries[-1][0]
            else:
                time.sleep(_kv.FOLLOW_PAUSE)

    # ---- the key-value store

    def put(self, key: Data, value: Data, *, logged: bool = False,
            lease: SupportsIndex = 0) -> None:
        """Store a value under a key. With logged, return as soon as its order is final.

        With a lease of the service mvcc, the key is deleted when the lease ends.
        """
        self._either(_fallback.put(key, value, logged, lease))

    def get(self, key: Data, *, revision: int = 0) -> Optional[bytes]:
        """Return the key's value, or None if it is absent. `revision` needs the service mvcc."""
        return self._either(_fallback.get(key, revision))

    def delete(self, key: Data, *, prefix: bool = False) -> bool:
        """Delete a key, and return whether anything was deleted.

        With prefix=True, which needs the service mvcc, delete all keys that begin with `key`.
        """
        return self._either(_fallback.delete(key, prefix))

    def cas(self, key: Data, old: Optional[Data], new: Data) -> bool:
        """Store `new` if the key's value is `old`, or if `old` is None and the key does not exist.

        Return whether `new` was stored.
        """
        return self._either(_fallback.cas(key, old, new))

    def list(self, prefix: Data = b"", after: Data = b"") -> Iterator[tuple[bytes, bytes]]:
        """Iterate in key order over the records with this key prefix and a key above `after`.

        Records are fetched page by page, so concurrent writes may or may not be included.
        """
        more, keys, ranged = True, 0, None
        while more:
            records, more = self._either(_fallback.page(prefix, after, keys))
            if more and ranged is None:
                ranged = self._drive(lambda owner: _fallback.runs_mvcc(owner, self.timeout))
            keys = _fallback.page_keys(records) if ranged else 0
            yield from records
            if records:
                after = records[-1][0]

    # ---- the service mvcc

    def range(self, key: Data, end: Optional[Data] = None, *, prefix: bool = False,
              revision: int = 0, limit: int = 0, keys_only: bool = False) -> Result:
        """Read the records of a range, all from one revision. See pbft.Get."""
        return self._request(Get(key, end, prefix, revision, limit, keys_only))

    def txn(self, compare: Sequence[Comparison] = (), success: Sequence[MvccRequest] = (),
            failure: Sequence[MvccRequest] = ()) -> Result:
        """Atomically run the `success` requests if all comparisons hold, else those in `failure`.
        """
        return self._request(Txn(compare, success, failure))

    def revision(self) -> int:
        """Return the store's current revision."""
        return self._drive(lambda owner: owner.revision(self.timeout))

    def compact(self, revision: int) -> None:
        """Discard the history before this revision."""
        self._drive(lambda owner: owner.compact(revision, self.timeout))

    def watch(self, key: Data, end: Optional[Data] = None, *, prefix: bool = False,
              start: int = 0, previous: bool = False) -> Watch:
        """Iterate over the changes to a key range, from revision `start` or by default from now."""
        def create(owner: Coordinator) -> Steps[Watch]:
            state = WatchState(owner, *bounds(key, end, prefix), start, previous)
            watch = Watch(self, state)
            yield from state.wait_until_created(self.timeout)
            watch.revision = state.created_at
            return watch

        return self._drive(create)

    def lease(self, ttl: float) -> Lease:
        """Return a context manager that keeps a lease alive. After a crash it expires in ttl s."""
        return Lease(self, ttl)

    def grant(self, ttl: float) -> int:
        """Return the id of a new lease, which expires unless renew() is called in time."""
        return self._drive(lambda owner: owner.grant(ttl, self.timeout))

    def renew(self, lease: SupportsIndex) -> int:
        """Renew the lease for its full TTL, and return that TTL in seconds."""
        return self._drive(lambda owner: owner.renew(lease, self.timeout))

    def revoke(self, lease: SupportsIndex) -> None:
        """End the lease, and delete its keys."""
        self._drive(lambda owner: owner.revoke(lease, self.timeout))

    def lease_status(self, lease: SupportsIndex) -> Optional[LeaseStatus]:
        """Return the remaining time and the keys of a lease, or None if it does not exist."""
        return self._drive(lambda owner: owner.lease_status(lease, self.timeout))

    def leases(self) -> Sequence[int]:
        """Return the ids of all leases."""
        return self._drive(lambda owner: owner.leases(self.timeout))

    def lock(self, name: Data, ttl: float = 10, *, wait: Optional[float] = None) -> Lock:
        """Return a context manager that holds a lock. Acquiring times out after `wait` seconds."""
        return Lock(self, name, b"", ttl, wait)

    def elect(self, name: Data, value: Data, ttl: float = 10, *,
              wait: Optional[float] = None) -> Lock:
        """Like lock(), and publish value as the leader while the lock is held."""
        return Lock(self, name, value, ttl, wait)

    def leader(self, name: Data) -> Optional[Record]:
        """Return the record of the elected leader, or None. Its create_revision is the token."""
        return self._drive(lambda owner: owner.leader(name, self.timeout))

    # ---- internals

    def _either(self, plan: _fallback.Plan[T]) -> T:
        if plan.plain:
            try:
                return self._run(plan.plain())
            except plan.errors as error:
                self._check_service(error)
        return self._drive(lambda owner: plan.steps(owner, self.timeout))

    def _check_service(self, error: Exception) -> None:
        self._drive(lambda owner: _fallback.check_service(owner, error, self.timeout))

    def _request(self, request: MvccRequest) -> Result:
        return self._drive(lambda owner: owner.run(request, self.timeout))

    def _run(self, operation: _kv.Operation[T]) -> T:
        return operation.result(self._answer(Request(operation.way, operation.data)))

    def _answer(self, request: Request) -> Answer:
        end = deadline(self.timeout)
        answers: list[Answer] = []
        with self._lock:
            # Wait for a free slot in the client's window. An operation whose caller has given up
            # keeps its slot until it completes.
            while not self._session.submit(request, self.timeout, answers.append):
                if time.monotonic_ns() >= end:
                    raise Timeout("earlier operations have no answer yet; this one was not sent")
                self._turn(end)
            self._wake()
            while not answers:
                self._turn(NEVER)
        return answers[0]

    def _drive(self, begin: Callable[[Coordinator], Steps[T]]) -> T:
        with self._lock:
            return self._finish(begin(self._session.mvcc()))

    def _drive_always(self, steps: Steps[T]) -> T:
        """Like _drive(), but also run the steps if the client is closed, as cleanup must."""
        with self._lock:
            self._session.own()
            return self._finish(steps)

    def _finish(self, steps: Steps[T]) -> T:
        try:
            while True:
                signal, end = next(steps)
                self._wake()
                while not signal.is_set and time.monotonic_ns() < end:
                    self._turn(end)
        except StopIteration as stop:
            result: T = stop.value
            return result
        finally:
            steps.close()
            self._keep_renewing()

    # ---- threads: one waiting thread polls the socket for all, with the lock released

    def _start_threading(self) -> None:
        self._lock = threading.Lock()
        self._progress = threading.Condition(self._lock)
        self._polling = False
        self._renewer: Optional[threading.Thread] = None
        self._wakeup = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)
        for descriptor in self._wakeup:
            weakref.finalize(self, os.close, descriptor).atexit = False

    def _wake(self) -> None:
        """Interrupt the thread that polls, so that it sends new requests and sees new deadlines."""
        if self._polling:
            with contextlib.suppress(BlockingIOError):
                os.write(self._wakeup[1], b".")

    def _turn(self, end: int) -> None:
        """Wait for a reply or a deadline, and process it.

        The waiting is done in Python and not in libpbft, so that signal handlers can run.
        """
        if self._session.closed:
            raise Canceled("the client is closed")
        if self._polling:
            self._progress.wait(None if end == NEVER else (end - time.monotonic_ns()) / 1e9)
            return
        while self._discarded:
            self._discarded.pop().close()
        due = min(self._session.deadline(), end)
        waiter = select.poll()
        waiter.register(self._session.fileno(), select.POLLIN)
        waiter.register(self._wakeup[0], select.POLLIN)
        self._polling = True
        self._lock.release()
        try:
            ready = waiter.poll(min(max(0, due - time.monotonic_ns()) / 1e6, _LONGEST_POLL))
        finally:
            self._lock.acquire()
            self._polling = False
            self._progress.notify_all()
        if (self._wakeup[0], select.POLLIN) in ready:
            os.read(self._wakeup[0], 4096)
        self._session.poll()

    def _keep_renewing(self) -> None:
        """Send what is queued, and let a thread poll while there are leases to renew."""
        def renew() -> None:
            with self._lock:
                while self._session.renews:
                    self._turn(NEVER)
                self._renewer = None

        self._wake()
        if self._session.renews and not self._renewer:
            self._renewer = threading.Thread(target=renew, name="pbft leases", daemon=True)
            self._renewer.start()
        elif not self._polling and self._session.deadline() <= time.monotonic_ns():
            self._session.poll()

    def _after_fork(self) -> None:
        """Reset the locking in a child of fork(), which has none of the parent's other threads.

        If one of them held the lock, it may have been inside libpbft, so abandon that client.
        """
        if self._lock.locked():
            self._session.abandon()
        self._start_threading()


_clients: weakref.WeakSet[Client] = weakref.WeakSet()


def _after_fork_in_child() -> None:
    for client in _clients:
        client._after_fork()  # pylint: disable=protected-access


os.register_at_fork(after_in_child=_after_fork_in_child)
