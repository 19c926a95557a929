# SPDX-License-Identifier: GPL-2.0
"""Canceled calls and overload. The cases stop the replicas, so that requests pile up.

usage: overload.py ENDPOINT GATEWAY_PID REPLICA_PID REPLICA_PID
"""
import contextlib
import os
import resource
import signal
import socket
import struct
import sys
from collections.abc import Iterator

import h2.events
from cases import WAIT_MAX, Server, equal, pb, run, until
from raw import Raw, framed, metric, peak_kib

MIB = 1 << 20
LIMIT = 512 * MIB
RST_STREAM, CANCEL = 3, 8
IN_FLIGHT_MAX = 48
server = Server(sys.argv[1])


@contextlib.contextmanager
def outage() -> Iterator[None]:
    try:
        for pid in sys.argv[3:]:
            os.kill(int(pid), signal.SIGSTOP)
        yield
    finally:
        for pid in sys.argv[3:]:
            os.kill(int(pid), signal.SIGCONT)


def put(key: bytes, value: bytes = b"") -> bytes:
    return framed(pb.PutRequest(key=key, value=value).SerializeToString())


def settle(raw: Raw) -> None:
    """Wait until the gateway has handled all that was sent."""
    raw.h2.ping(bytes(8))
    raw.ping_acks(1)


def unopened_stream() -> None:
    """the reset of a call that has never left its client harms no other, even in pieces"""
    raw, reset = Raw(), struct.pack(">3sBBII", b"\0\0\4", RST_STREAM, 0, 1001, CANCEL)
    for cut in range(len(reset)):
        raw.call("KV/Put", put(b"k"))
        raw.socket.sendall(raw.h2.data_to_send() + reset[:cut])
        raw.socket.recv(1, socket.MSG_PEEK)
        raw.socket.sendall(reset[cut:])
        raw.next(h2.events.StreamEnded)
    raw.call("KV/Put", put(b"k"))
    raw.next(h2.events.DataReceived)


def canceled_calls() -> None:
    """canceled calls that have not left are dropped, except Unlock, and others execute"""
    server.put(b"lock")
    raw = Raw()
    with outage():
        calls = [raw.call("KV/Put", put(b"c/%d" % i, bytes(16000))) for i in range(200)]
        # The request of Unlock has only a key, as its first field.
        calls.append(raw.call("Lock/Unlock", put(b"lock"), package="v3lockpb"))
        kept = raw.call("KV/Put", put(b"kept"))
        settle(raw)
        for stream in calls:
            raw.h2.reset_stream(stream)
        settle(raw)
    equal(raw.next(h2.events.DataReceived).stream_id, kept)
    executed = server.kv.Range(pb.RangeRequest(key=b"c/", range_end=b"c0", count_only=True),
                               WAIT_MAX).count
    assert executed <= IN_FLIGHT_MAX, executed
    equal(server.kv.Range(pb.RangeRequest(key=b"lock"), WAIT_MAX).count, 0)


def ten_times() -> None:
    """under a cap on its memory, the gateway survives ten times its limit, and then serves"""
    peak_kib(sys.argv[2])
    resource.prlimit(int(sys.argv[2]), resource.RLIMIT_DATA, (2 * LIMIT, 2 * LIMIT))
    # Decoded, this request is thirty times as large as on the wire.
    get = pb.RequestOp(request_range=pb.RangeRequest(key=b"k"))
    branch = [pb.RequestOp(request_txn=pb.TxnRequest(success=[get] * 30, failure=[get] * 30))] * 30
    request = framed(pb.TxnRequest(success=branch).SerializeToString())
    beside = Raw()
    with outage():
        beside.call("KV/Put", put(b"beside"))
        settle(beside)
        before = metric("buffered_bytes")
        flood = [Raw() for _ in range(200)]
        flood[0].call("KV/Txn", request)
        settle(flood[0])
        each = metric("buffered_bytes") - before
        assert each > 20 * len(request), each
        for raw in flood:
            for _ in range(10 * LIMIT // each // len(flood) + 1):
                raw.call("KV/Txn", request)
            raw.h2.ping(bytes(8))
            raw.socket.settimeout(4 * WAIT_MAX)     # each waits for nearly all the others
        for raw in flood:
            raw.flush()
        for raw in flood:
            raw.ping_acks(1)
        assert metric("calls_evicted_total")
        for raw in flood:
            raw.socket.close()
        until(lambda: metric("buffered_bytes") < MIB)
    beside.next(h2.events.DataReceived)
    server.put(b"after")
    print("the peak is", peak_kib(sys.argv[2]) >> 10, "MiB")
    assert peak_kib(sys.argv[2]) << 10 < 1.5 * LIMIT


run(unopened_stream, canceled_calls, ten_times)
