# SPDX-License-Identifier: GPL-2.0
"""Clients below the level of gRPC, for the gateway that the test's first argument names."""
import os
import re
import socket
import struct
import sys
from pathlib import Path
from typing import Any
from unittest import SkipTest

import h2.config
import h2.connection
import h2.events
from cases import WAIT_MAX

host, port = sys.argv[1].split(":")
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"


def connect() -> socket.socket:
    return socket.create_connection((host, int(port)), WAIT_MAX)


def until_closed(data: bytes) -> bytes:
    received = b""
    with connect() as s:
        try:
            s.sendall(data)
            while part := s.recv(1 << 16):
                received += part
        except (ConnectionResetError, BrokenPipeError):
            pass
    return received


def metric(name: str) -> int:
    page = until_closed(b"GET /metrics HTTP/1.0\r\n\r\n").decode()
    return int(re.findall(rf"^pbft_etcd_{name} (\d+)", page, re.M)[0])


def framed(message: bytes) -> bytes:
    return struct.pack(">BI", 0, len(message)) + message


class Raw:
    """An HTTP/2 client that reads only the server's settings, until it is asked for events."""

    def __init__(self, settle: bool = True) -> None:
        self.socket = connect()
        self.h2 = h2.connection.H2Connection(
            h2.config.H2Configuration(validate_outbound_headers=False))
        self.h2.initiate_connection()
        self.flush()
        self.received: list[Any] = []
        if settle:
            self.next(h2.events.WindowUpdated)

    def call(self, method: str, data: bytes, end: bool = True, authority: str = "t",
             package: str = "etcdserverpb") -> int:
        stream = int(self.h2.get_next_available_stream_id())
        self.h2.send_headers(stream, [(":method", "POST"), (":scheme", "http"),
                                      (":authority", authority),
                                      (":path", f"/{package}.{method}"),
                                      ("content-type", "application/grpc")])
        self.h2.send_data(stream, data, end)
        return stream

    def flush(self) -> None:
        self.socket.sendall(self.h2.data_to_send())

    def next(self, kind: Any) -> Any:
        """Return the next event of this kind, and drop those before it."""
        while True:
            while not self.received:
                self.flush()
                data = self.socket.recv(1 << 16)
                assert data, "the gateway has closed the connection"
                self.received = self.h2.receive_data(data)
            event = self.received.pop(0)
            assert not isinstance(event, (h2.events.StreamReset, h2.events.ConnectionTerminated))
            if isinstance(event, kind):
                return event

    def ping_acks(self, count: int) -> list[bytes]:
        self.flush()
        acks: list[bytes] = []
        while len(acks) < count:
            data = self.socket.recv(1 << 16)
            assert data, "the gateway has closed the connection"
            for event in self.h2.receive_data(data):
                assert not isinstance(event, h2.events.ResponseReceived)
                if isinstance(event, h2.events.PingAckReceived):
                    acks.append(event.ping_data)
        return acks


def peak_kib(pid: str) -> int:
    if os.environ.get("SANITIZER"):
        raise SkipTest("a sanitizer needs more memory")
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text("ascii"))[0])


def post(path: str, body: str) -> socket.socket:
    s = connect()
    s.sendall(f"POST {path} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    return s


def json_watch(create: str) -> socket.socket:
    """Create a watch on a connection of its own."""
    s = post("/v3/watch", '{"create_request":%s}' % create)
    assert b"created" in s.recv(4096)
    return s
