# SPDX-License-Identifier: GPL-2.0
"""A pbft-etcd gateway that can be restarted, and its gRPC clients."""
import os
import signal
import subprocess
from typing import Any, Optional

import pbft

from .clients import TIMEOUT, Refused, Unknown, private_conf
from .cluster import ADMIN_CLIENT
from .common import PROGRAMS, Failure

os.environ.update(GRPC_ENABLE_FORK_SUPPORT="0", GRPC_VERBOSITY="NONE")

import grpc                                                         # noqa: E402
from etcd3.etcdrpc import rpc_pb2 as pb, rpc_pb2_grpc as stubs      # noqa: E402

__all__ = ["EtcdClient", "Gateway", "event_of", "grpc", "pb", "record_of", "stubs", "translate",
           "translate_for_stream"]

ENDPOINT = "127.0.0.1:2379"
# Each channel has a connection of its own, and a window that a slow reader soon fills.
OPTIONS = {"enable_http_proxy": 0, "use_local_subchannel_pool": 1, "http2.bdp_probe": 0,
           "initial_reconnect_backoff_ms": 100, "max_reconnect_backoff_ms": 200,
           "max_receive_message_length": -1}


class Gateway:
    """The process, which dies with the PID namespace."""

    def __init__(self) -> None:
        self._conf = private_conf("etcd")
        self._process = self._start()

    def _start(self) -> "subprocess.Popen[bytes]":
        with open("etcd.log", "ab") as log:
            process = subprocess.Popen(
                [PROGRAMS / "pbft-etcd", "-c", self._conf, "-l", ENDPOINT, "-t", str(TIMEOUT),
                 "-k", f"keys/client-{ADMIN_CLIENT + 4}.key", "--json",
                 "--watch-progress-notify-interval=300ms"], stdout=subprocess.PIPE, stderr=log)
        if not process.stdout or b"listening" not in process.stdout.readline():
            raise Failure("pbft-etcd does not start: see etcd.log")
        return process

    def check(self) -> None:
        if self._process.poll() is not None:
            raise Failure(f"pbft-etcd has exited with status {self._process.returncode}")

    def restart(self, how: signal.Signals) -> None:
        self.check()
        self._process.send_signal(how)
        if self._process.wait(TIMEOUT) and how == signal.SIGTERM:
            self.check()
        self._process = self._start()


def translate(error: Any) -> Exception:
    if error.code().name in ("UNAVAILABLE", "DEADLINE_EXCEEDED"):
        return Unknown(error.details())
    if "space exceeded" in error.details():
        return Refused(error.details())
    if "lease not found" in error.details():
        return pbft.LeaseNotFound(error.details())
    return Failure(f"the gateway answers {error.code().name}: {error.details()}")


def translate_for_stream(error: Any) -> Exception:
    """A gateway that stops resets a stream that is not read."""
    return Unknown(error.details()) if "RST_STREAM" in error.details() else translate(error)


def record_of(kv: Any) -> pbft.Record:
    return pbft.Record(kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease)


def event_of(e: Any) -> pbft.Event:
    return pbft.Event(e.kv.key, e.kv.mod_revision, record_of(e.kv) if e.kv.version else None,
                      record_of(e.prev_kv) if e.prev_kv.version else None)


class EtcdClient:
    def __init__(self, endpoint: str = ENDPOINT) -> None:
        self.channel = grpc.insecure_channel(
            endpoint, [(f"grpc.{name}", value) for name, value in OPTIONS.items()])
        self.kv, self.watch = stubs.KVStub(self.channel), stubs.WatchStub(self.channel)

    def call(self, method: str, request: Any) -> Any:
        try:
            return getattr(self.kv, method)(request, TIMEOUT, wait_for_ready=True)
        except grpc.RpcError as error:
            raise translate(error) from None

    def put(self, key: str, value: bytes) -> None:
        self.call("Put", pb.PutRequest(key=key.encode(), value=value))

    def get(self, key: str) -> Optional[bytes]:
        found = self.call("Range", pb.RangeRequest(key=key.encode())).kvs
        return bytes(found[0].value) if found else None

    def delete(self, key: str) -> bool:
        return bool(self.call("DeleteRange", pb.DeleteRangeRequest(key=key.encode())).deleted)
