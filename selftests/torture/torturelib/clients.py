# SPDX-License-Identifier: GPL-2.0
"""The three ways to reach a cluster, behind one interface: libpbft, open clients and Redis."""
import contextlib
import ctypes
import io
import os
import shutil
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Optional, Protocol

import pbft

from . import naming
from .cluster import ADMIN_CLIENT, CONF
from .common import LIBRARY, PROGRAMS, Failure

TIMEOUT = 60            # seconds for one operation


class Unknown(Exception):
    """The operation has no answer. It may have executed, or may execute later."""


class Refused(Exception):
    """The cluster has refused the operation, which has changed nothing."""


class Client(Protocol):
    def put(self, key: str, value: bytes) -> None: ...
    def get(self, key: str) -> Optional[bytes]: ...
    def delete(self, key: str) -> bool: ...


def private_conf(name: str) -> str:
    """Return a copy of the cluster file for one client, which rewrites it in each new epoch."""
    return str(shutil.copy(CONF, f"{name}.conf"))


@contextlib.contextmanager
def another_machine(name: str) -> Iterator[None]:
    """A client that is opened meanwhile sees another /dev/null, and so is on another machine."""
    Path(f"{name}.null").touch()
    subprocess.run(["mount", "--bind", f"{name}.null", "/dev/null"], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "-l", "/dev/null"], check=True)


class RegisteredClient:
    """The Python client. With logged, a put is acknowledged as soon as its order is final."""

    def __init__(self, number: int, key: int, logged: bool, remote: bool = False,
                 timeout: int = TIMEOUT) -> None:
        # Load the built library, so that the package finds it by soname.
        ctypes.CDLL(str(LIBRARY))
        self.files = private_conf(f"client-{number}"), f"keys/client-{key}.key"
        self._logged, self._remote = logged, remote
        with another_machine(f"client-{number}") if remote else contextlib.nullcontext():
            self.pbft = naming.Client(*self.files, timeout=timeout)

    @contextlib.contextmanager
    def _answered(self) -> Iterator[None]:
        try:
            yield
        except pbft.Timeout as error:
            raise Unknown(error) from None
        except pbft.Replaced as error:
            # Replicas that have all just started may give the id to another machine.
            if not self._remote:
                raise
            self.pbft, self._remote = naming.Client(*self.files, timeout=TIMEOUT), False
            raise Unknown(error) from None

    def put(self, key: str, value: bytes) -> None:
        try:
            with self._answered():
                self.pbft.put(key, value, logged=self._logged)
        except (pbft.Refused, pbft.UnexpectedAnswer) as error:
            # With an external service, pbftd refuses with a text instead of the store's error code.
            # The client reports that as UnexpectedAnswer.
            raise Refused(error) from None

    def get(self, key: str) -> Optional[bytes]:
        with self._answered():
            value: Optional[bytes] = self.pbft.get(key)
        return value

    def delete(self, key: str) -> bool:
        with self._answered():
            return bool(self.pbft.delete(key))


def operator() -> pbft.Client:
    """Open a client with the key of pbftctl, for operations that must not time out."""
    return RegisteredClient(ADMIN_CLIENT, ADMIN_CLIENT, logged=False, timeout=600).pbft


def encode_string(data: bytes) -> bytes:
    return struct.pack("<I", len(data)) + data


class OpenClient:
    """An unregistered client; see pbft_open_client(3).

    All instances use the same private key, so they access the same records.
    """

    def __init__(self, name: str) -> None:
        self._lib = ctypes.CDLL(str(LIBRARY))
        self._cluster, self._client = ctypes.c_void_p(), ctypes.c_void_p()
        why = ctypes.create_string_buffer(512)
        if (self._lib.pbft_cluster_open(ctypes.byref(self._cluster), private_conf(name).encode(),
                                        why, ctypes.c_size_t(len(why)))
                or self._lib.pbft_open_client_new(ctypes.byref(self._client), self._cluster,
                                                  bytes(range(32)))):
            raise Failure(f"the open client cannot start: {why.value.decode()}")

    def _call(self, operation: bytes) -> bytes:
        status, result, size = ctypes.c_uint8(), ctypes.c_void_p(), ctypes.c_uint32()
        error = self._lib.pbft_open_client_call(
            self._client, operation, len(operation), ctypes.c_uint64(TIMEOUT * 10**9),
            ctypes.byref(status), ctypes.byref(result), ctypes.byref(size))
        if error:
            raise Unknown(os.strerror(-error))
        data = ctypes.string_at(result, size.value)
        ctypes.CDLL(None).free(result)
        if status.value:
            raise Refused(repr(data))
        return data

    def put(self, key: str, value: bytes) -> None:
        self._call(b"\1" + encode_string(key.encode()) + encode_string(value))

    def get(self, key: str) -> Optional[bytes]:
        result = self._call(b"\2" + encode_string(key.encode()))
        return None if result[0] else result[5:]

    def delete(self, key: str) -> bool:
        return not self._call(b"\3" + encode_string(key.encode()))[0]


class RedisClient:
    """Starts a pbft-redis gateway and connects to it. The gateway dies with the PID namespace."""

    def __init__(self, number: int, key: int) -> None:
        name = f"redis-{number}"
        with open(f"{name}.log", "ab") as log:
            self._server = subprocess.Popen(
                [str(PROGRAMS / "pbft-redis"), "-c", private_conf(name), "-l", f"./{name}.sock",
                 "-k", f"keys/client-{key}.key", "-t", str(TIMEOUT)], stdout=log, stderr=log)
        self._socket = socket.socket(socket.AF_UNIX)
        while self._socket.connect_ex(f"{name}.sock"):
            if self._server.poll() is not None:
                raise Failure(f"pbft-redis does not start: see {name}.log")
            time.sleep(0.02)
        self._replies: io.BufferedReader = self._socket.makefile("rb")

    def _call(self, *words: bytes) -> Optional[bytes]:
        self._socket.sendall(b"*%d\r\n" % len(words)
                             + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words))
        line = self._replies.readline()
        kind, rest = line[:1], line[1:-2]
        if not line:
            raise Failure("pbft-redis has closed the connection")
        if kind == b"-":
            raise (Refused if rest.startswith(b"OOM") else Unknown)(rest.decode())
        if kind != b"$":
            return rest
        return None if int(rest) < 0 else self._replies.read(int(rest) + 2)[:-2]

    def put(self, key: str, value: bytes) -> None:
        self._call(b"SET", key.encode(), value)

    def get(self, key: str) -> Optional[bytes]:
        return self._call(b"GET", key.encode())

    def delete(self, key: str) -> bool:
        return self._call(b"DEL", key.encode()) == b"1"
