# SPDX-License-Identifier: GPL-2.0
"""One session of a client: what Client and AsyncClient have in common."""
from __future__ import annotations

import contextlib
import ctypes
import enum
import errno
import os
import re
import weakref
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Callable, Optional, Protocol, Union

from ._bytes import LONG_OPERATION, OPERATION_MAX, printable
from ._coordinator import INHERITED, Coordinator
from ._library import DONE, StandingStruct, library, nanoseconds
from ._sole_session import SoleSession
from .errors import Canceled, ConfigurationError, Denied, Error, Refused, Replaced, Timeout
from .standing import Standing

Path = Union[str, "os.PathLike[str]"]
Answer = Union[bytes, Error]            # an operation's result, or the exception to raise

_WHY = 512                              # size of the buffer for libpbft's error messages
_PATH_MAX = 4096
_LOGGED = 5                             # PBFT_LOGGED: the order is final, and there is no result
# HOST:PORT or a URL, as other stores' clients take them.
_ADDRESS = re.compile(r"\w+://.*|[^/]+:\d+|localhost|[\d.]+")
_CLASSES = {errno.ETIMEDOUT: Timeout, errno.ESTALE: Replaced, errno.ECANCELED: Canceled}


class Way(enum.Enum):
    """Selects the libpbft function that sends a request."""
    CALL = enum.auto()
    READ = enum.auto()
    POLL = enum.auto()
    APPEND = enum.auto()
    RESULT = enum.auto()


@dataclass
class Request:
    """One request. Submitting an APPEND fills in ticket, by which a RESULT fetches its result."""
    way: Way
    operation: bytes = b""
    ticket: int = 0


class Logged(bytes):
    """The answer that an operation's order is final, without its result."""


def result_of(answer: Answer) -> bytes:
    """Return the result, or raise the error."""
    if isinstance(answer, Error):
        raise answer
    return answer


def check_timeout(timeout: Optional[float]) -> Optional[float]:
    """Validate and return a timeout: seconds, or None for no limit."""
    if timeout is not None and not timeout > 0:
        raise ValueError(f"timeout is {timeout}: it must be more than 0 seconds, or None")
    return timeout


def refuse_address(cluster: object) -> None:
    """Explain the mistake of passing the address of a server, or a list of them."""
    first = cluster[0] if isinstance(cluster, (list, tuple)) and cluster else cluster
    if isinstance(first, str) and _ADDRESS.fullmatch(first) and not os.path.lexists(first):
        raise ConfigurationError(
            f"{first!r} is an address, but a client needs the cluster file, which lists all "
            'replicas, and its private key: use pbft.Client("cluster.conf", "client.key"), or set '
            'PBFT_CLUSTER and PBFT_KEY. "pbftctl invite --client" gives a client these files. '
            "The address of pbft-etcd is for etcd's client libraries")


def find(given: Optional[Path], search: Callable[..., int], *arguments: bytes) -> str:
    """Return a file's path: given, else the one that this function of libpbft finds."""
    if given is not None:
        return os.fspath(given)
    path, why = ctypes.create_string_buffer(_PATH_MAX), ctypes.create_string_buffer(_WHY)
    if search(*arguments, path, _PATH_MAX, why, _WHY):
        raise ConfigurationError(printable(why.value))
    return os.fsdecode(path.value)


class Session:
    """A libpbft client, for one thread at a time."""

    def __init__(self, cluster: Optional[Path], key: Optional[Path]) -> None:
        self._client = ctypes.c_void_p()
        self._cluster = ctypes.c_void_p()
        self._pending: dict[int, Callable[[Answer], None]] = {}
        self._last = 0
        self._mvcc: Optional[Coordinator] = None
        self._pid = os.getpid()
        # The private key, kept so that a child of fork() can open its own client.
        self._private = ctypes.create_string_buffer(32)
        self._lib = library()
        self._done = DONE(self._finished)       # keep a reference; libpbft has only its address
        refuse_address(cluster)
        cluster = find(cluster, self._lib.pbft_cluster_find)
        key = find(key, self._lib.pbft_key_find, os.fsencode(cluster))
        self.cluster_file = os.path.abspath(cluster)
        why = ctypes.create_string_buffer(_WHY)
        if self._lib.pbft_cluster_open(ctypes.byref(self._cluster), os.fsencode(cluster),
                                       why, _WHY):
            raise ConfigurationError(printable(why.value))
        try:
            self._open(cluster, key, self._private, why)
        except Error:
            self.close()
            raise

    def _open(self, cluster: str, key: str, private: ctypes.Array[ctypes.c_char],
              why: ctypes.Array[ctypes.c_char]) -> None:
        lib = self._lib
        if (lib.pbft_key_load(os.fsencode(key), False, private, why, _WHY) or
                lib.pbft_cluster_hides(self._cluster, private, why, _WHY)):
            raise ConfigurationError(printable(why.value))
        public = ctypes.create_string_buffer(32)
        number = ctypes.c_uint32()
        if (lib.pbft_key_public(public, private) or
                lib.pbft_cluster_client_id(self._cluster, public, ctypes.byref(number))):
            raise ConfigurationError(f"{key} and {cluster}: the key belongs to no client in the "
                                     "cluster file")
        err = lib.pbft_client_open(ctypes.byref(self._client), self._cluster, number, private)
        if err:
            raise ConfigurationError(f"{cluster}: {lib.pbft_client_strerror(err).decode()}")
        self.id: int = number.value
        self._sole = None if lib.pbft_cluster_is_shareable(self._cluster, number) else SoleSession()

    @contextlib.contextmanager
    def sibling(self, cluster: ctypes.c_void_p) -> Iterator[ctypes.c_void_p]:
        """Open a further libpbft client with the same key. Any thread may call this."""
        client = ctypes.c_void_p()
        if not self._cluster:
            raise Canceled("the client is closed")
        if self._sole:
            raise ConfigurationError(f"the key of client {self.id} cannot be shared, which "
                                     "a receipt needs in Python: use pbft-kv receipt")
        err = self._lib.pbft_client_open(ctypes.byref(client), cluster, self.id, self._private)
        if err:
            raise Error(self._lib.pbft_client_strerror(err).decode())
        try:
            yield client
        finally:
            self._lib.pbft_client_close(client)

    def close(self) -> None:
        """Close the session. Outstanding requests complete with Canceled before this returns."""
        self.leave_parent()
        mvcc, self._mvcc = self._mvcc, None
        if mvcc:
            mvcc.close()
        client, self._client = self._client, ctypes.c_void_p()
        if client:
            self._lib.pbft_client_close(client)
        cluster, self._cluster = self._cluster, ctypes.c_void_p()
        if cluster:
            self._lib.pbft_cluster_close(cluster)
        ctypes.memset(self._private, 0, 32)

    def mvcc(self) -> Coordinator:
        """Return the client of the service mvcc, which is opened on first use."""
        self.own()
        self._mvcc = self._mvcc or Coordinator(self._client, self._error, self._sole)
        return self._mvcc

    @property
    def renews(self) -> bool:
        """Is there a lease that is renewed only while this session is polled?"""
        return bool(self._mvcc and self._mvcc.renews)

    def leave_parent(self, intact: bool = True) -> None:
        """In a child of fork(), drop all that belongs to the parent, and send nothing.

        Unless the libpbft client is `intact`, fork() may have copied it in mid-call. Even closing
        it is then unsafe, so it is leaked.
        """
        if self._pid == os.getpid():
            return
        self._pid = os.getpid()
        client, self._client = self._client, ctypes.c_void_p()
        mvcc, self._mvcc = self._mvcc, None
        pending, self._pending = self._pending, {}
        if mvcc:
            mvcc.disown(intact)
        if intact:
            self._lib.pbft_client_close(client)
        for done in pending.values():
            with contextlib.suppress(RuntimeError):     # from the parent's event loop
                done(Replaced(INHERITED))

    def own(self) -> None:
        """Make sure that this process has a libpbft client. A child of fork() opens a new one."""
        self.leave_parent()
        if self.closed:
            raise Canceled("the client is closed")
        if not self._client:
            if self._sole:
                self._sole.check_free()
            err = self._lib.pbft_client_open(ctypes.byref(self._client), self._cluster, self.id,
                                             self._private)
            if err:
                raise Error(self._lib.pbft_client_strerror(err).decode())

    def __del__(self) -> None:
        if self._cluster:
            self.close()

    @property
    def closed(self) -> bool:
        """Has close() been called?"""
        return not self._cluster

    def submit(self, request: Request, timeout: Optional[float],
               done: Callable[[Answer], None]) -> bool:
        """Submit a request; done is called once for it. Return False if the window is full."""
        self.own()
        if len(request.operation) > OPERATION_MAX:
            raise ValueError(f"{LONG_OPERATION}, not {len(request.operation)}")
        wait = 0 if timeout is None else nanoseconds(timeout)
        self._last += 1
        self._pending[self._last] = done
        err = self._hand_over(request, wait)
        if err:
            del self._pending[self._last]
        if err == -errno.ENOENT:
            raise ValueError(f"ticket {request.ticket} is not of one of the last 64 operations")
        if err and -err not in (errno.EAGAIN, errno.EBUSY):
            raise self._error(err)
        return not err

    def _hand_over(self, request: Request, wait: int) -> int:
        lib, rest = self._lib, (wait, self._done, self._last)
        if request.way is Way.RESULT:
            if not 0 < request.ticket < 2**64:
                return -errno.ENOENT
            return int(lib.pbft_client_result(self._client, request.ticket, *rest))
        arguments = (self._client, request.operation, len(request.operation), *rest)
        if request.way is Way.APPEND:
            ticket = ctypes.c_uint64()
            err = int(lib.pbft_client_append(*arguments, ctypes.byref(ticket)))
            request.ticket = ticket.value
            return err
        submit = {Way.READ: lib.pbft_client_read, Way.POLL: lib.pbft_client_long_poll}
        return int(submit.get(request.way, lib.pbft_client_submit)(*arguments))

    def standings(self) -> list[Standing]:
        """Return what libpbft has counted for each replica."""
        self.own()
        found: list[Standing] = []
        s = StandingStruct()
        while not self._lib.pbft_client_standing(self._client, len(found), s, ctypes.sizeof(s)):
            found.append(Standing(len(found), printable(s.machine), s.compared, s.wrong,
                                  s.incomparable))
        return found

    def fileno(self) -> int:
        """Return the descriptor to poll for reading."""
        return int(self._lib.pbft_client_fd(self._client))

    def deadline(self) -> int:
        """Return the next deadline in time.monotonic_ns(), or NEVER if there is none."""
        if self._mvcc:
            return self._mvcc.deadline()
        return int(self._lib.pbft_client_deadline(self._client))

    def poll(self) -> None:
        """Send, receive and run callbacks without blocking."""
        if self._mvcc:
            self._mvcc.poll()
        else:
            self._lib.pbft_client_poll(self._client, 0)

    def _finished(self, number: int, err: int, status: int, result: Optional[int],
                  size: int) -> None:
        """The completion callback for libpbft. It must not raise an exception."""
        done = self._pending.pop(number, None)
        if not done:
            return
        if err:
            done(self._error(err))
            return
        if status == _LOGGED:
            done(Logged())
            return
        data = ctypes.string_at(result, size) if result else b""
        if status and data.startswith(b"permission denied: the role "):
            done(Denied(printable(data), data))
        else:
            done(Refused(f"refused: {printable(data)}", data) if status else data)

    def _error(self, err: int) -> Error:
        why = self._lib.pbft_client_explain(self._client, err).decode(errors="replace")
        return _CLASSES.get(-err, Error)(why)


class ForkAware(Protocol):
    def _after_fork(self) -> None:
        """Called in a child of fork(), which has none of the parent's other threads."""


clients: weakref.WeakSet[ForkAware] = weakref.WeakSet()


def _after_fork_in_child() -> None:
    for client in clients:
        client._after_fork()  # pylint: disable=protected-access


os.register_at_fork(after_in_child=_after_fork_in_child)
