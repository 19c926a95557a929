# SPDX-License-Identifier: GPL-2.0
"""Shared code of the Python tests of pbft-etcd. lib.sh turns the output of run() into TAP."""
import os
import queue
import time
import traceback
from collections.abc import Callable, Iterator
from typing import Any
from unittest import SkipTest

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb, rpc_pb2_grpc as stubs

__all__ = ["WAIT_MAX", "PROGRESS_REQUEST", "Server", "Watch", "equal", "pb", "run", "until"]

WAIT_MAX = 120
# A serialized WatchRequest with progress_request set. The stubs of python3-etcd3 lack that field.
PROGRESS_REQUEST = b"\x1a\x00"


def run(*cases: Callable[[], None]) -> None:
    """Run each function, and report it under the first line of its documentation."""
    for case in cases:
        name = os.environ.get("CASE_PREFIX", "") + str(case.__doc__).splitlines()[0]
        try:
            case()
            print("pass", name, flush=True)
        except SkipTest as why:
            print(f"skip {name} # {why}", flush=True)
        except Exception:
            print(traceback.format_exc()[-3000:], "fail " + name, sep="", flush=True)


def equal(got: object, wanted: object) -> None:
    assert got == wanted, f"got {got!r:.600}, wanted {wanted!r:.600}"


def until(condition: Callable[[], object]) -> None:
    end = time.monotonic() + WAIT_MAX
    while not condition():
        assert time.monotonic() < end, "the condition has not come true"
        time.sleep(0.05)


class Server:
    """A gRPC connection to the gateway or to etcd."""

    def __init__(self, endpoint: str) -> None:
        self.endpoint = endpoint
        self.channel = grpc.insecure_channel(endpoint, [("grpc.max_receive_message_length", -1),
                                                        ("grpc.enable_http_proxy", 0)])
        grpc.channel_ready_future(self.channel).result(WAIT_MAX)
        self.kv = stubs.KVStub(self.channel)
        self.lease = stubs.LeaseStub(self.channel)

    def put(self, key: bytes, value: bytes = b"") -> int:
        return int(self.kv.Put(pb.PutRequest(key=key, value=value), WAIT_MAX).header.revision)


class Watch:
    """A stream of etcd's gRPC service Watch."""

    def __init__(self, server: Server, *metadata: tuple[str, str]) -> None:
        self.requests: queue.Queue[bytes | None] = queue.Queue()
        method = server.channel.stream_stream("/etcdserverpb.Watch/Watch",
                                              response_deserializer=pb.WatchResponse.FromString)
        self.responses: Any = method(iter(self.requests.get, None), 5 * WAIT_MAX, metadata)

    def send(self, **fields: Any) -> None:
        self.requests.put(pb.WatchRequest(**fields).SerializeToString())

    def create(self, **fields: Any) -> Any:
        """Create a watcher on a stream that has no other traffic."""
        self.send(create_request=pb.WatchCreateRequest(**fields))
        return self.next()

    def next(self) -> Any:
        return next(self.responses)

    def events(self, last: int) -> Iterator[Any]:
        """Yield events until a response ends with one of revision @last or later."""
        while True:
            response = self.next()
            assert not response.canceled, response
            yield from response.events
            if response.events and response.events[-1].kv.mod_revision >= last:
                return

    def close(self) -> None:
        self.responses.cancel()
        self.requests.put(None)
