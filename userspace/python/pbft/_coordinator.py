# SPDX-License-Identifier: GPL-2.0
"""The client of the service mvcc, which Client and AsyncClient share.

Every method that has to wait is a generator, of type Steps. It yields a Signal and a deadline, and
the client resumes it when the signal is set or the deadline has passed. Client waits for that by
blocking, and AsyncClient by awaiting.
"""
from __future__ import annotations

import contextlib
import ctypes
import errno
import itertools
import math
import os
import time
from collections import deque
from collections.abc import Generator
from ctypes import POINTER, byref, c_int, c_int64, c_uint64, c_void_p
from typing import Any, Callable, Optional, SupportsIndex, TypeVar

from . import _structs as c
from . import mvcc
from ._bytes import Data
from ._library import NEVER, library, nanoseconds
from ._sole_session import SoleSession
from .errors import (Canceled, Compacted, ConfigurationError, Denied, Error, LeaseNotFound,
                     LockLost, Refused, Replaced, Timeout, UnexpectedAnswer)

T = TypeVar("T")

_DONE = ctypes.CFUNCTYPE(None, c_void_p, c_int, POINTER(c.Response))
_UPDATED = ctypes.CFUNCTYPE(None, c_void_p, c_int, POINTER(c.Update))
_CHANGED = ctypes.CFUNCTYPE(None, c_void_p, c_int, c_int64)     # callback of a lock or keepalive
_HANDLE = POINTER(c_void_p)
_FUNCTIONS = {
    "open": (c_int, [_HANDLE, c_void_p]),
    "close": (None, [c_void_p]),
    "deadline": (c_uint64, [c_void_p]),
    "poll": (c_int, [c_void_p, c_uint64]),
    "strerror": (ctypes.c_char_p, [c_int]),
    "explain": (ctypes.c_char_p, [c_void_p, c_int]),
    "start": (c_int, [_HANDLE, c_void_p, POINTER(c.Request), c_uint64, c_void_p, _DONE, c_void_p]),
    "cancel": (None, [c_void_p]),
    "response_free": (None, [POINTER(c.Response)]),
    "watch_open": (c_int, [_HANDLE, c_void_p, c.Slice, c.Slice, c_int64, ctypes.c_uint32, _UPDATED,
                           c_void_p]),
    "watch_close": (None, [c_void_p]),
    "watch_pause": (None, [c_void_p, ctypes.c_bool]),
    "keepalive_open": (c_int, [_HANDLE, c_void_p, c_int64, _CHANGED, c_void_p]),
    "keepalive_close": (None, [c_void_p]),
    "lock_open": (c_int, [_HANDLE, c_void_p, c.Slice, c.Slice, c_int64, _CHANGED, c_void_p]),
    "lock_set_wait": (None, [c_void_p, c_uint64]),
    "lock_lease": (c_int64, [c_void_p]),
    "lock_valid_until": (c_uint64, [c_void_p]),
    "lock_close": (c_int, [c_void_p, c_uint64, _DONE, c_void_p]),
    "lock_holder": (c_int, [c_void_p, c.Slice, c_uint64, _DONE, c_void_p]),
}
# The exception for each value of enum pbft_mvcc_error; all others raise Refused. A request that
# exceeds a limit raises ValueError.
_CLASSES: dict[int, Callable[[str], Exception]] = {
    **dict.fromkeys((1, 2, 3, 4, 5, 7, 14), ValueError),
    9: Compacted, 12: LeaseNotFound, 16: UnexpectedAnswer, 17: Denied,
}
_QUEUE_EVENTS, _QUEUE_BYTES = 1024, 4 << 20     # a watch pauses when this much is unread
_VALIDITY_AGE = 0.1                             # seconds between two copies of a lock's validity
_UNRENEWED = "the lock is lost: its lease could not be renewed in time"
INHERITED = "this was begun before fork(), and belongs to the parent process"


class Signal:
    """A flag that a library callback sets to resume the generator that waits for it."""

    def __init__(self) -> None:
        self.is_set = False
        self.wakers: list[Callable[[], None]] = []

    def set(self) -> None:
        self.is_set = True
        while self.wakers:
            self.wakers.pop()()


Steps = Generator[tuple[Signal, int], None, T]


def deadline(timeout: Optional[float]) -> int:
    return NEVER if timeout is None else time.monotonic_ns() + nanoseconds(timeout)


def _wait(timeout: Optional[float]) -> int:
    """Return the timeout of a request, as libpbft takes it."""
    return 0 if timeout is None else nanoseconds(timeout)


def ttl_seconds(ttl: float) -> int:
    if not ttl > 0:
        raise ValueError(f"ttl is {ttl}: it must be more than 0 seconds")
    return c.int64(math.ceil(min(ttl, 2.0**62)))


class Subscription:
    """Base class of watches, keepalives and locks, for which libpbft calls back repeatedly."""
    close_function = ""

    def __init__(self, owner: Coordinator) -> None:
        self.owner = owner
        self.number = next(owner.numbers)
        self.handle = c_void_p()
        self.signal = Signal()
        self.error: Optional[Exception] = None

    def open(self, function: str, *arguments: Any) -> None:
        owner = self.owner
        owner.check(owner.call(function, byref(self.handle), owner.live(), *arguments, self.number))
        owner.subscriptions[self.number] = self
        owner.guard_session()

    @property
    def lasts(self) -> bool:
        """Is this open in the present process, and without an error?"""
        return not self.error and self.owner.pid == os.getpid()

    def until(self, condition: Callable[[], object], end: int) -> Steps[bool]:
        """Wait for the condition, or raise the error. Return False when the deadline has passed."""
        while not condition():
            if self.error:
                raise self.error
            if time.monotonic_ns() >= end:
                return False
            self.signal.is_set = False
            yield self.signal, end
        return True

    def detach(self) -> c_void_p:
        """Mark this as closed. Return the C handle to free, or a null one if already closed."""
        handle, self.handle = self.handle, c_void_p()
        self.owner.subscriptions.pop(self.number, None)
        self.error = self.error or Canceled("it has been closed")
        self.signal.set()
        return handle

    def close(self) -> None:
        self.owner.call(self.close_function, self.detach())
        self.owner.guard_session()

    def disown(self) -> None:
        """Mark the copy in a child of fork() as closed."""
        self.error = Replaced(INHERITED)
        self.detach()

    def changed(self, err: int, argument: Any) -> None:
        self.error = self.owner.error(err) if err else None


class WatchState(Subscription):
    close_function = "watch_close"

    def __init__(self, owner: Coordinator, key: bytes, end: bytes, start: int,
                 previous: bool) -> None:
        super().__init__(owner)
        self.events: deque[mvcc.Event] = deque()
        self.size = 0
        self.created_at = 0
        self.open("watch_open", c.slice_of(key), c.slice_of(end), c.int64(start, 0),
                  c.PREV_KV * previous, owner.updated)

    def changed(self, err: int, argument: Any) -> None:
        update = argument.contents
        super().changed(err, argument)
        if isinstance(self.error, Compacted):
            self.error.revision = update.compacted
        if update.created:
            self.created_at = update.revision
        events, size = c.events(update)
        self.events.extend(events)
        self.size += size
        if len(self.events) >= _QUEUE_EVENTS or self.size >= _QUEUE_BYTES:
            self.owner.call("watch_pause", self.handle, True)

    def wait_until_created(self, timeout: Optional[float]) -> Steps[None]:
        if not (yield from self.until(lambda: self.created_at, deadline(timeout))):
            raise Timeout("no answer from the cluster in time; the watch is not created")

    def disown(self) -> None:
        self.events.clear()
        super().disown()

    def wait_for_event(self, end: int) -> Steps[bool]:
        """Return whether there is an event. It stays queued, because a signal handler may raise an
        exception before the program has it.
        """
        if not self.events:
            self.size = 0
            self.owner.call("watch_pause", self.handle, False)
        return (yield from self.until(lambda: self.events, end))


class KeepaliveState(Subscription):
    close_function = "keepalive_close"

    def __init__(self, owner: Coordinator, lease: int) -> None:
        super().__init__(owner)
        self.open("keepalive_open", lease, owner.changed)


class LockState(Subscription):
    def __init__(self, owner: Coordinator, name: Data, value: Data, ttl: float) -> None:
        super().__init__(owner)
        self.token = self.lease = 0
        self._until = 0                 # of CLOCK_BOOTTIME, which counts a suspension
        self.ttl = ttl_seconds(ttl)
        self.open("lock_open", c.slice_of(name), c.slice_of(value), self.ttl, owner.changed)

    def changed(self, err: int, argument: Any) -> None:
        super().changed(err, argument)
        if not err:
            self.copy_validity()
            self.token, self.lease = argument, self.owner.call("lock_lease", self.handle)
        elif err == -errno.EBUSY:
            self.error = Timeout(self.owner.call("strerror", err).decode())
        elif self.token:
            self.error = LockLost(_UNRENEWED if isinstance(self.error, Timeout)
                                  else f"the lock is lost: {self.error}")

    def copy_validity(self) -> None:
        """Keep what libpbft knows, so that any thread can ask for it without entering libpbft."""
        slept = time.clock_gettime_ns(time.CLOCK_BOOTTIME) - time.monotonic_ns()
        until = self.owner.call("lock_valid_until", self.handle)
        self._until = until and until + slept

    @property
    def loss(self) -> Optional[Exception]:
        """Return the error, or the one that libpbft will report when it next runs."""
        if self.token and self.lasts and time.clock_gettime_ns(time.CLOCK_BOOTTIME) >= self._until:
            return LockLost(_UNRENEWED)
        return self.error

    def acquire(self, timeout: Optional[float], wait: Optional[float]) -> Steps[None]:
        """Acquire the lock.

        `timeout` limits the time for the cluster to answer, and `wait` limits the time for other
        holders to release the lock.
        """
        answered_by = deadline(timeout)
        end = NEVER if wait is None or timeout is None else deadline(wait + timeout)
        try:
            if wait is not None:
                self.owner.call("lock_set_wait", self.handle, nanoseconds(wait))
            if (yield from self.until(lambda: self.token, answered_by)):
                return
            if not (self.owner.call("lock_lease", self.handle) and
                    (yield from self.until(lambda: self.token, end))):
                raise Timeout("no answer from the cluster in time; the lock is not held")
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Start to release the lock, without waiting for the cluster's answer."""
        self.owner.call("lock_close", self.detach(), 0, self.owner.done, None)
        self.owner.guard_session()

    def release(self, timeout: float) -> Steps[None]:
        """Release the lock. A timeout is not an error, because the lock then expires anyway."""
        handle = self.detach()
        try:
            yield from self.owner.perform("lock_close", (handle, _wait(timeout)), lambda r: None)
        except (LeaseNotFound, Timeout, Canceled):
            pass


class Coordinator:
    """Wraps a struct pbft_mvcc of libpbft, and dispatches its callbacks."""

    def __init__(self, client: c_void_p, explain: Callable[[int], Error],
                 sole: Optional[SoleSession]) -> None:
        self._functions = {}
        for name, (result, arguments) in _FUNCTIONS.items():
            if not hasattr(library(), f"pbft_mvcc_{name}"):
                raise ConfigurationError("libpbft is too old for the service mvcc: upgrade it")
            function = self._functions[name] = getattr(library(), f"pbft_mvcc_{name}")
            function.restype, function.argtypes = result, arguments
        self._explain, self._sole = explain, sole
        self.pid = os.getpid()
        self._pending: dict[int, Callable[[int, Any], None]] = {}
        self.subscriptions: dict[int, Subscription] = {}
        self._copied_at = 0.0
        self.numbers = itertools.count(1)
        # Keep references to these callbacks, because libpbft stores only their addresses.
        self.done, self.updated = _DONE(self._done), _UPDATED(self._changed)
        self.changed = _CHANGED(self._changed)
        self._handle = c_void_p()
        self.check(self.call("open", byref(self._handle), client))

    def call(self, name: str, *arguments: Any) -> Any:
        return self._functions[name](*arguments)

    def live(self) -> c_void_p:
        if self.pid != os.getpid():
            raise Replaced(INHERITED)
        if not self._handle:
            raise Canceled("the client is closed")
        return self._handle

    def error(self, err: int) -> Exception:
        if err == -errno.ESTALE and self.pid != os.getpid():
            return Replaced(INHERITED)
        if err < 0 and isinstance(self._explain(err), (Timeout, Canceled)):
            return self._explain(err)
        message = self.call("explain", self._handle, err).decode()
        return _CLASSES.get(err, Refused)(message) if err > 0 else type(self._explain(err))(message)

    def check(self, err: int) -> None:
        if err:
            raise self.error(err)

    def deadline(self) -> int:
        return int(self.call("deadline", self._handle))

    def poll(self) -> int:
        result = int(self.call("poll", self._handle, 0))
        self.guard_session()
        if time.monotonic() >= self._copied_at + _VALIDITY_AGE:
            self._copied_at = time.monotonic()
            for subscription in list(self.subscriptions.values()):
                if isinstance(subscription, LockState):
                    subscription.copy_validity()
        return result

    def guard_session(self) -> None:
        """If the key cannot be shared, bar children from it until all leases are released."""
        if self._sole and self.pid == os.getpid():
            self._sole.need(self.renews or (self._sole.needed and bool(self._pending)))

    @property
    def renews(self) -> bool:
        """Is there a lock or keepalive whose lease is renewed only while poll() is called?"""
        return any(not isinstance(s, WatchState) and not s.error
                   for s in self.subscriptions.values())

    def close(self) -> None:
        """Close all subscriptions, and then the libpbft handle."""
        for subscription in list(self.subscriptions.values()):
            subscription.close()
        self.poll()
        handle, self._handle = self._handle, c_void_p()
        self.call("close", handle)
        self.guard_session()

    def disown(self, intact: bool) -> None:
        """Fail everything in a child of fork(), without releasing the parent's locks."""
        handle, self._handle = self._handle, c_void_p()
        pending, self._pending = self._pending, {}
        # Waking a coroutine raises RuntimeError if the parent's event loop cannot be used.
        for subscription in list(self.subscriptions.values()):
            with contextlib.suppress(RuntimeError):
                subscription.disown()
        for finish in pending.values():
            with contextlib.suppress(RuntimeError):
                finish(-errno.ESTALE, None)
        if intact:
            self.call("close", handle)

    # ---- callbacks from libpbft, which must not raise exceptions

    def _done(self, number: int, err: int, response: Any) -> None:
        if number in self._pending:
            self._pending.pop(number)(err, response)
        self.call("response_free", response)

    def _changed(self, number: int, err: int, argument: Any) -> None:
        subscription = self.subscriptions.get(number)
        if subscription:
            subscription.changed(err, argument)
            subscription.signal.set()

    # ---- requests

    def perform(self, function: str, arguments: tuple[Any, ...],
                convert: Callable[[c.Response], T], handle: Optional[c_void_p] = None) -> Steps[T]:
        """If the caller stops waiting, cancel the request whose handle the function has set."""
        signal, number = Signal(), next(self.numbers)
        results: list[T] = []
        errors: list[Exception] = []

        def finish(err: int, response: Any) -> None:
            if err:
                errors.append(self.error(err))
            else:
                results.append(convert(response.contents))
            signal.set()

        self.check(self.call(function, *arguments, self.done, number))
        self._pending[number] = finish
        try:
            while not signal.is_set:
                yield signal, NEVER
        finally:
            if handle and number in self._pending and self.pid == os.getpid():
                self.call("cancel", handle)
        if errors:
            raise errors[0]
        return results[0]

    def _submit(self, request: c.Request, timeout: Optional[float],
                convert: Callable[[c.Response], T]) -> Steps[T]:
        handle = c_void_p()
        arguments = byref(handle), self.live(), byref(request), _wait(timeout), None
        # Others may be waiting for the end of a lease, even if this caller no longer does.
        return self.perform("start", arguments, convert,
                            None if request.type == c.REVOKE else handle)

    def run(self, request: mvcc.Request, timeout: Optional[float],
            flags: int = 0) -> Steps[mvcc.Result]:
        encoded = c.encode(request)
        encoded.flags |= flags
        return self._submit(encoded, timeout, c.result)

    def revision(self, timeout: Optional[float]) -> Steps[int]:
        return self._submit(c.Request(c.STATUS), timeout, lambda r: int(r.revision))

    def compact(self, revision: int, timeout: Optional[float]) -> Steps[None]:
        return self._submit(c.Request(c.COMPACT, revision=c.int64(revision, 1)), timeout,
                            lambda r: None)

    def grant(self, ttl: float, timeout: Optional[float]) -> Steps[int]:
        return self._submit(c.Request(c.GRANT, ttl=ttl_seconds(ttl)), timeout,
                            lambda r: int(r.lease))

    def renew(self, lease: SupportsIndex, timeout: Optional[float]) -> Steps[int]:
        return self._submit(c.Request(c.RENEW, lease=c.int64(lease)), timeout, lambda r: int(r.ttl))

    def revoke(self, lease: SupportsIndex, timeout: Optional[float]) -> Steps[None]:
        return self._submit(c.Request(c.REVOKE, lease=c.int64(lease)), timeout, lambda r: None)

    def lease_status(self, lease: SupportsIndex,
                     timeout: Optional[float]) -> Steps[Optional[mvcc.LeaseStatus]]:
        return self._submit(
            c.Request(c.LEASE, c.KEYS_ONLY, lease=c.int64(lease)), timeout,
            lambda r: None if r.ttl < 0 else mvcc.LeaseStatus(
                r.ttl, r.granted_ttl, [record.key for record in c.result(r)]))

    def leases(self, timeout: Optional[float]) -> Steps[list[int]]:
        return self._submit(c.Request(c.LEASES), timeout,
                            lambda r: [r.leases[i] for i in range(r.n_leases)])

    def leader(self, name: Data, timeout: Optional[float]) -> Steps[Optional[mvcc.Record]]:
        return self.perform("lock_holder", (self.live(), c.slice_of(name), _wait(timeout)),
                            lambda r: next(iter(c.result(r)), None))
