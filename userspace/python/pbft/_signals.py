# SPDX-License-Identifier: GPL-2.0
"""Postpones signal handlers while the main thread works on the state of a client.

Python runs a handler between any two instructions of the main thread. Inside a callback from
libpbft, the handler's exception would be discarded together with the rest of the callback. And
while the thread holds a client's mutex, a handler that used the client would wait for itself.

Blocking the signals would not help, because Python also runs the handler of a signal that another
thread has received. So for the duration of a call, a stand-in takes the place of each handler.
It only notes the signal, and the real handler runs when the call waits or ends.
"""
from __future__ import annotations

import ctypes
import os
from _signal import NSIG, getsignal, signal      # without the slow conversion to enums
from _thread import get_native_id
from contextvars import ContextVar
from itertools import compress
from types import FrameType
from typing import Any, Callable, Optional, TypeVar

T = TypeVar("T")
Handler = Callable[[int, Optional[FrameType]], object]

_NUMBERS = range(1, NSIG)
_Action = ctypes.c_uint64 * 32          # room for a struct sigaction
_sigaction = ctypes.PyDLL(None).sigaction


class _Call:
    """A call of shield() in the main thread, or in one of its greenlets."""

    def __init__(self, wake: Callable[[], None]) -> None:
        self.wake = wake
        self.shielded = False
        self.postponed: list[tuple[Handler, int, Optional[FrameType]]] = []

    def run_handlers(self) -> None:
        """Run all postponed handlers, even if one raises an exception."""
        if self.postponed:
            handler, number, frame = self.postponed.pop(0)
            self.shielded = False
            try:
                handler(number, frame)
            finally:
                self.shielded = True
                self.run_handlers()


# Each thread and each greenlet has its own value.
_current: ContextVar[Optional[_Call]] = ContextVar("pbft call", default=None)


class _StandIn:
    """Outside a shielded call this acts like its handler, so it does no harm if it stays."""

    def __init__(self, handler: Handler) -> None:
        self.handler = handler

    def __call__(self, number: int, frame: Optional[FrameType]) -> None:
        call = _current.get()
        if not call or not call.shielded:
            self.handler(number, frame)
        elif all(number != other for _, other, _ in call.postponed):
            call.postponed.append((self.handler, number, frame))
            call.wake()


def _replace(number: int, handler: Handler) -> None:
    """Replace only Python's handler. The kernel keeps its flags, and a handler of C code."""
    action = _Action()
    _sigaction(number, None, action)
    try:
        signal(number, handler)
    except ValueError as error:
        # A subinterpreter may not set handlers, and runs none.
        if "main interpreter" not in str(error):
            raise
    finally:
        _sigaction(number, action, None)


class _Handlers:
    """The process's table of handlers."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.calls = 0                  # shielded calls in progress, which share the stand-ins
        self.handled: list[int] = []

    def cover(self) -> None:
        table: list[Any] = list(map(getsignal, _NUMBERS))
        self.handled = list(compress(_NUMBERS, map(callable, table)))
        for number in self.handled:
            if not isinstance(table[number - 1], _StandIn):
                _replace(number, _StandIn(table[number - 1]))

    def uncover(self) -> None:
        for number in self.handled:
            present = getsignal(number)
            if isinstance(present, _StandIn):
                _replace(number, present.handler)


_handlers = _Handlers()


def shield(wake: Callable[[], None], work: Callable[..., T], *arguments: Any) -> T:
    """Return work(*arguments), during which no handler runs except in give_way().

    When a signal is postponed, wake() is called so that `work` stops waiting.
    """
    if get_native_id() != _handlers.pid:
        return work(*arguments)
    call, outer = _Call(wake), _current.get()
    _handlers.calls += 1
    try:
        _current.set(call)
        _handlers.cover()
        call.shielded = True
        return work(*arguments)
    finally:
        try:
            call.run_handlers()
        finally:
            call.shielded = False
            _handlers.calls -= 1
            _current.set(outer)
            if not _handlers.calls:
                _handlers.uncover()


def are_postponed() -> bool:
    """Has a signal arrived whose handler waits for give_way()?"""
    call = _current.get()
    return bool(call and call.shielded and call.postponed)


def give_way() -> None:
    """Run the postponed handlers. The caller must hold nothing that they could need."""
    call = _current.get()
    assert call
    try:
        call.run_handlers()
    finally:
        _handlers.cover()


def cover_new_handlers() -> None:
    """Call this after a wait, during which another greenlet may have installed a handler."""
    call = _current.get()
    if call and call.shielded:
        _handlers.cover()


def _after_fork_in_child() -> None:
    """As in the kernel, a child does not inherit pending signals."""
    _handlers.pid = os.getpid()
    call = _current.get()
    if call:
        call.postponed.clear()


os.register_at_fork(after_in_child=_after_fork_in_child)
