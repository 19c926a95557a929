# SPDX-License-Identifier: GPL-2.0
"""Misbehaving clients must not disturb another client of pbft-etcd.

usage: bad_clients.py ENDPOINT GATEWAY_PID REPLICA_PID REPLICA_PID
"""
import os
import random
import signal
import sys

import grpc
import h2.settings
from cases import WAIT_MAX, Server, equal, pb, run, until
from raw import PREFACE, Raw, connect, framed, metric, peak_kib, until_closed

server = Server(sys.argv[1])


def refusal(method: str, message: bytes) -> tuple[str, str]:
    try:
        server.channel.unary_unary("/etcdserverpb.KV/" + method)(message, WAIT_MAX)
    except grpc.RpcError as error:
        return error.code().name, error.details()
    return "OK", ""


def garbage() -> None:
    """the gateway closes a connection that sends garbage"""
    noise = random.Random(1).randbytes(5000)
    assert until_closed(noise).startswith(b"HTTP/1.1 400")
    assert not until_closed(b"GET /version HTTP/1.1\r\nX: " + b"x" * 200000).count(b"etcdserver")
    until_closed(PREFACE + b"\xff" * 5000)
    equal(refusal("Put", b"\x0a\xff\x01")[0], "INTERNAL")


def pipelined() -> None:
    """pipelined requests of HTTP/1.1 are all answered"""
    request = b'POST /v3/kv/range HTTP/1.1\r\nContent-Length: 14\r\n\r\n{"key":"YQ=="}'
    replies = until_closed(request * 20 + b"GET /version HTTP/1.1\r\n\r\n" * 20 +
                           b"GET /health HTTP/1.1\r\nConnection: close\r\n\r\n")
    equal(replies.count(b"HTTP/1.1 200"), 41)


def oversized() -> None:
    """messages that are too large, too deep or have too many fields get an error"""
    message = pb.PutRequest(key=b"k", value=b"x" * (3 << 20)).SerializeToString()
    equal(refusal("Put", message)[0], "RESOURCE_EXHAUSTED")
    too_many = "INVALID_ARGUMENT", "etcdserver: too many operations in txn request"
    nested = b""
    for depth in range(2, 10000):
        for tag in b"\x22", b"\x12":
            size = len(nested)
            nested = tag + bytes([size & 127 | 128, size >> 7 & 127 | 128, size >> 14]) + nested
        if depth in (32, 33):
            equal(refusal("Txn", nested), too_many if depth == 33 else ("OK", ""))
    equal(refusal("Txn", nested), too_many)
    equal(refusal("Txn", b"\x0a\0" * 900000), too_many)


def never_reads() -> None:
    """a client that requests 1 GB and never reads is not served further"""
    server.put(b"large", b"x" * 1000000)
    raw = Raw()
    for _ in range(1000):
        raw.call("KV/Range", framed(pb.RangeRequest(key=b"large").SerializeToString()))
    raw.flush()
    until(lambda: metric("buffered_bytes") > 8 << 20)
    equal(len(server.kv.Range(pb.RangeRequest(key=b"large"), WAIT_MAX).kvs[0].value), 1000000)
    raw.socket.close()
    until(lambda: metric("buffered_bytes") < 1 << 20)


def cancels() -> None:
    """a watch goes on beside unread responses, and after their calls are canceled"""
    raw = Raw()
    # Use a small HTTP/2 stream window, so that flow control holds the responses back before the
    # socket fills up.
    raw.h2.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: 1000})
    create = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"w")).SerializeToString()
    raw.call("Watch/Watch", framed(create), False)
    raw.flush()
    until(lambda: metric("watchers") == 1)
    request = framed(pb.RangeRequest(key=b"large").SerializeToString())
    streams = [raw.call("KV/Range", request) for _ in range(9)]
    raw.flush()
    until(lambda: metric("buffered_bytes") > 8900000)
    events = metric("events_total")
    server.put(b"w")
    until(lambda: metric("events_total") == events + 1)
    server.put(b"w")
    for stream in streams:
        raw.h2.reset_stream(stream)
    raw.flush()
    until(lambda: metric("events_total") == events + 2)
    raw.socket.close()
    until(lambda: metric("watchers") == 0)


def incomplete() -> None:
    """connections that hold much memory in incomplete requests are closed"""
    held = [connect() for _ in range(18)]
    for s in held:
        s.sendall(b'POST /v3/kv/put HTTP/1.1\r\nContent-Length: 3000000\r\n\r\n{"key": "' +
                  b"A" * 2900000)
    until(lambda: server.put(b"k") and metric("connections_evicted_total"))
    for s in held:
        s.close()


def flood() -> None:
    """a flood of streams that are opened and reset leaves nothing behind"""
    raw = Raw()
    create = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k")).SerializeToString()
    for _ in range(300):
        raw.call("Watch/Watch", framed(create), False)
    raw.flush()
    until(lambda: metric("watchers") == 300)
    for _ in range(1000):
        raw.h2.reset_stream(raw.call("Watch/Watch", framed(create), False))
    try:
        raw.flush()
    except ConnectionError:
        pass
    server.put(b"k")
    raw.socket.close()
    until(lambda: metric("watchers") == 0 and metric("connections") <= 2)


def pings() -> None:
    """every PING is acknowledged in order, also while a request waits for a quorum"""
    raw = Raw()
    raw.h2.ping(b"inactive")
    equal(raw.ping_acks(1), [b"inactive"])
    try:
        for pid in sys.argv[3:]:
            os.kill(int(pid), signal.SIGSTOP)
        raw.call("KV/Put", framed(pb.PutRequest(key=b"k").SerializeToString()))
        payloads = [b"%08d" % n for n in range(3)]
        for payload in payloads:
            raw.h2.ping(payload)
        equal(raw.ping_acks(3), payloads)
    finally:
        for pid in sys.argv[3:]:
            os.kill(int(pid), signal.SIGCONT)
    raw.socket.close()


def bounded() -> None:
    """the peak memory use of the gateway is below 100 MB"""
    peak = peak_kib(sys.argv[2])
    print("peak:", peak, "KiB")
    assert peak < 97000


run(garbage, pipelined, oversized, never_reads, cancels, incomplete, flood, pings, bounded)
