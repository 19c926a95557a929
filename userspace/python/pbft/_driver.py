# SPDX-License-Identifier: GPL-2.0
"""Shares a session among the threads, greenlets and signal handlers that use one Client.

A mutex protects the session. One waiting thread polls the socket for all, with the mutex released.
Signal handlers are postponed until their thread neither holds the mutex nor polls (_signals.py).
No greenlet yields while it holds the mutex.
"""
from __future__ import annotations

import _thread
import contextlib
import os
import select
import threading
import time
import weakref
from collections import deque
from typing import Any, Callable, Optional, TypeVar

from . import _signals
from ._coordinator import Coordinator, Steps, Subscription, deadline
from ._library import NEVER
from ._session import Answer, Request, Session, clients
from .errors import Canceled, Timeout
from .standing import Standing

T = TypeVar("T")

_LONGEST_WAIT = 3600.0                  # seconds


def _seconds_until(end: int) -> float:
    return min(max(0, end - time.monotonic_ns()) / 1e9, _LONGEST_WAIT)


def _readable(descriptors: tuple[int, int], end: int) -> list[int]:
    """Wait until one of the descriptors is readable, and return those that are."""
    # eventlet removes poll(). Only its own select() takes descriptors above 1023.
    if not hasattr(select, "poll"):
        return list(select.select(descriptors, (), (), _seconds_until(end))[0])
    waiter = select.poll()
    for descriptor in descriptors:
        waiter.register(descriptor, select.POLLIN)
    return [descriptor for descriptor, _ in waiter.poll(_seconds_until(end) * 1000)]


def _is_green() -> bool:
    """Has gevent or eventlet replaced threads by greenlets?"""
    return _thread.start_new_thread.__module__ != "_thread"


class Driver:
    """The methods without an underscore may be called by any thread at any time."""
    _lock: threading.Lock
    _polling: bool
    _renewing: bool
    _wakeup: tuple[int, int]
    _pid: int                           # the process to which these belong

    def __init__(self, session: Session) -> None:
        self._session = session
        # Subscriptions that were garbage-collected, and must still be closed.
        self.discarded: deque[Subscription] = deque()
        self._followers: list[threading.Lock] = []      # released when the polling thread returns
        self._start_threading()
        clients.add(self)

    def answer(self, request: Request, timeout: Optional[float]) -> Answer:
        """Submit a request, and wait for its answer."""
        return self._enter(self._answer, request, timeout)

    def drive(self, begin: Callable[[Coordinator], Steps[T]]) -> T:
        """Run the steps that `begin` returns, and return their result."""
        return self._enter(lambda: self._finish(begin(self._session.mvcc())))

    def clean_up(self, steps: Steps[None]) -> None:
        """Like drive(), but also run the steps if the client is closed."""
        self._enter(self._finish, steps)

    def discard(self, subscription: Optional[Subscription]) -> None:
        """Close a subscription without waiting for the cluster."""
        if subscription:
            self.discarded.append(subscription)
            self._enter(self._keep_renewing)

    def standings(self) -> list[Standing]:
        return self._enter(self._standings)

    def close(self) -> None:
        self._enter(self._close)

    # ---- the mutex, which is replaced in a child of fork(), and so is never used in `with`

    def _enter(self, work: Callable[..., T], *arguments: Any) -> T:
        return _signals.shield(self._interrupt, lambda: self._locked(work, arguments))

    def _locked(self, work: Callable[..., T], arguments: tuple[Any, ...]) -> T:
        self._acquire()
        try:
            return work(*arguments)
        finally:
            self._lock.release()

    def _unlocked(self, wait: Callable[..., T], *arguments: Any) -> T:
        self._lock.release()
        try:
            return wait(*arguments)
        finally:
            self._acquire()
            if _is_green():
                _signals.cover_new_handlers()

    def _acquire(self) -> None:
        if self._pid != os.getpid():    # C code can fork without telling Python
            self._after_fork()
        self._lock.acquire()
        self._session.leave_parent()

    # ---- with the mutex held

    def _answer(self, request: Request, timeout: Optional[float]) -> Answer:
        end = deadline(timeout)
        answers: list[Answer] = []
        # Wait for a free slot in the client's window. An operation whose caller has given up
        # keeps its slot until it completes.
        while not self._session.submit(request, timeout, answers.append):
            if time.monotonic_ns() >= end:
                raise Timeout("earlier operations have no answer yet; this one was not sent")
            self._turn(end)
        self._wake()
        while not answers:
            self._turn(NEVER)
        return answers[0]

    def _finish(self, steps: Steps[T]) -> T:
        try:
            while True:
                try:
                    signal, end = next(steps)
                except StopIteration as stop:
                    result: T = stop.value
                    return result
                self._wake()
                while not signal.is_set and time.monotonic_ns() < end:
                    self._turn(end)
        finally:
            steps.close()
            self._keep_renewing()

    def _standings(self) -> list[Standing]:
        self._session.own()
        if not self._polling:
            self._session.poll()        # take the replies that came after the last result
        return self._session.standings()

    def _close(self) -> None:
        self._session.close()
        self._wake()

    def _turn(self, end: int) -> None:
        """Wait for a reply, a deadline or a signal, and process it."""
        if self._session.closed:
            raise Canceled("the client is closed")
        if _signals.are_postponed():
            self._unlocked(_signals.give_way)
        elif self._polling:
            self._follow(end)
        else:
            self._poll(end)

    def _follow(self, end: int) -> None:
        gate, followers = threading.Lock(), self._followers
        gate.acquire()
        followers.append(gate)
        try:
            self._unlocked(gate.acquire, True, _seconds_until(end))
        finally:
            if gate in followers:
                followers.remove(gate)

    def _release_followers(self) -> None:
        while self._followers:
            self._followers.pop().release()

    def _poll(self, end: int) -> None:
        """The waiting is done in Python and not in libpbft, so that greenlets can run."""
        self._close_discarded()
        pid, wakeup = self._pid, self._wakeup[0]
        descriptors, due = (self._session.fileno(), wakeup), min(self._session.deadline(), end)
        # What is queued is due at once, and is sent without a wait. Greenlets still take turns.
        if due or _is_green():
            self._polling = True
            try:
                ready = self._unlocked(_readable, descriptors, due)
            finally:
                if pid == self._pid:
                    self._polling = False
                    self._release_followers()
            if pid != self._pid:        # a greenlet survives fork()
                return
            if wakeup in ready:
                os.read(wakeup, 4096)
        self._session.poll()

    def _close_discarded(self) -> None:
        while self.discarded:
            self.discarded.pop().close()

    def _keep_renewing(self) -> None:
        """Send what is queued, and let a thread poll while there are leases to renew."""
        self._close_discarded()
        self._wake()
        if self._session.renews and not self._renewing:
            # Unlike Thread.start(), this does not wait for the thread.
            _thread.start_new_thread(self._enter, (self._renew,))
            self._renewing = True
        elif not self._polling and self._session.deadline() <= time.monotonic_ns():
            self._session.poll()

    def _renew(self) -> None:
        pid = self._pid
        try:
            while self._session.renews and pid == self._pid:
                self._turn(NEVER)
        finally:
            if pid == self._pid:
                # A handler's exception can end a greenlet, which then needs a successor.
                self._renewing = False
                self._keep_renewing()

    def _wake(self) -> None:
        """Interrupt the thread that polls, so that it sends new requests and sees new deadlines."""
        if self._polling:
            self._interrupt()

    def _interrupt(self) -> None:
        """End the present or the next wait of all threads. This does not need the mutex."""
        with contextlib.suppress(BlockingIOError):
            os.write(self._wakeup[1], b".")

    # ---- fork()

    def _start_threading(self) -> None:
        self._lock = threading.Lock()
        self._polling = self._renewing = False
        self._wakeup = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)
        for descriptor in self._wakeup:
            weakref.finalize(self, os.close, descriptor).atexit = False
        self._pid = os.getpid()

    def _after_fork(self) -> None:
        """Another thread may have been inside libpbft, and a greenlet may still wait on the socket.

        In both cases the parent's client is not closed.
        """
        if self._lock.locked() or (self._polling and _is_green()):
            self._session.leave_parent(intact=False)
        self._start_threading()
        self._release_followers()
