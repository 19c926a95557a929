# SPDX-License-Identifier: GPL-2.0
"""The client for programs without an event loop."""
from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from operator import index
from types import TracebackType
from typing import Callable, Optional, SupportsIndex, TypeVar

from . import _fallback, _kv, receipt
from ._bytes import Data, to_bytes
from ._coordinator import Coordinator, Steps, WatchState
from ._driver import Driver
from ._session import Answer, Path, Request, Session, Way, check_timeout, result_of
from ._structs import bounds
from .handles import Lease, Lock, Watch
from .mvcc import Comparison, Get, LeaseStatus, Record, Result, Txn
from .mvcc import Request as MvccRequest
from .standing import Standing

T = TypeVar("T")


class Client:
    """A client of a cluster, whose methods block.

    Without arguments it finds the cluster file and its private key as the tools do: PBFT_CLUSTER
    and PBFT_KEY name them, else they are cluster.conf in /etc/pbft or in ./cluster, and client.key
    beside the cluster file or in /etc/pbft. An operation times out after `timeout` seconds, or
    never if that is None.

    Any number of threads may share it. Up to 128 clients may use one key at a time.
    A signal handler may use it too, or raise an exception, which ends the interrupted call.
    A child of fork() gets a session of its own when it first uses the client. The parent's locks,
    leases and watches stay the parent's.
    """

    def __init__(self, cluster: Optional[Path] = None, key: Optional[Path] = None, *,
                 timeout: Optional[float] = 30) -> None:
        self.timeout = check_timeout(timeout)
        self._session = Session(cluster, key)
        self._driver = Driver(self._session)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: Optional[type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()

    def close(self) -> None:
        """Close the session. Closing twice is harmless."""
        self._driver.close()

    @property
    def id(self) -> int:
        """The id of this client in the cluster file."""
        return self._session.id

    def standings(self) -> Sequence[Standing]:
        """Return for each replica how many of its replies were compared, and were wrong."""
        return self._driver.standings()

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

        With the service mvcc they are all of one revision, and Compacted is raised if the
        iteration outlives that. Other services have no history, so they may show later writes.
        """
        listing = _fallback.Listing(prefix, after)
        while listing.more:
            page = self._either(listing.page())
            yield from self._drive(lambda owner: listing.accept(page, owner, self.timeout))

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

    def receipt(self, key: Data) -> Optional[str]:
        """Return a proof of the key's value for pbft.verify_receipt(), or None if it is absent."""
        return receipt.fetch(self._session, key, self.timeout)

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
        return self._driver.answer(request, self.timeout)

    def _drive(self, begin: Callable[[Coordinator], Steps[T]]) -> T:
        return self._driver.drive(begin)
