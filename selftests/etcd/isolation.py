# SPDX-License-Identifier: GPL-2.0
"""isolation.py ENDPOINT GATEWAY_PID: no call of pbft-etcd harms another."""
import json
import sys
import time

import h2.events
from cases import WAIT_MAX, Server, Watch, equal, pb, run, until
from raw import Raw, framed, json_watch, metric, peak_kib

server = Server(sys.argv[1])
MEGABYTE = b"x" * 1000000
first = min(server.put(b"job/%02d" % n, MEGABYTE) for n in range(10))
JOBS = {"key": b"job/", "range_end": b"job0"}


def without_stream_windows() -> Raw:
    """Return a client that reads its connection, but only 64 KiB of each stream."""
    raw = Raw()
    raw.h2.increment_flow_control_window(1 << 30)
    return raw


def is_answered(raw: Raw, method: str, request: bytes) -> None:
    stream = raw.call(method, framed(request))
    trailers = raw.next(h2.events.TrailersReceived)
    equal((trailers.stream_id, trailers.headers), (stream, [(b"grpc-status", b"0")]))


def shared_event() -> None:
    """200 watchers that were idle get an event, however late they read it"""
    watchers = [json_watch('{"key":"Y29uZmln"}') for _ in range(200)]
    events = metric("events_total")
    server.put(b"config", MEGABYTE)
    until(lambda: metric("events_total") == events + 200)
    time.sleep(6)       # beyond the time after which a connection counts as stalled
    for s in watchers:
        with s, s.makefile("rb") as lines:
            size = int(lines.readline(), 16)
            equal(len(json.loads(lines.read(size))["result"]["events"][0]["kv"]["value"]), 1333336)


def shared_bytes() -> None:
    """those watchers share the event's bytes"""
    assert peak_kib(sys.argv[2]) < 60000


def unread_watch() -> None:
    """an unread watch pauses, and its connection's other calls go on"""
    raw, events = without_stream_windows(), metric("events_total")
    create = pb.WatchRequest(create_request=pb.WatchCreateRequest(start_revision=first, **JOBS))
    for _ in range(6):
        raw.call("Watch/Watch", framed(create.SerializeToString()), False)
    raw.flush()
    until(lambda: metric("events_total") >= events + 12)
    is_answered(raw, "KV/Range", pb.RangeRequest(key=b"setting").SerializeToString())
    assert metric("events_total") < events + 60
    raw.socket.close()


def message_size() -> None:
    """a watch that catches up gets messages below 4 MiB, whose headers do not run ahead"""
    watch, seen = Watch(server), 0
    watch.create(start_revision=first, **JOBS)
    while seen < 10:
        response = watch.next()
        seen += len(response.events)
        assert response.ByteSize() < 4 << 20
        assert seen == 10 or response.header.revision == first + seen - 1
    watch.close()


def beside_lists() -> None:
    """updates, short lists and renewals pass lists that wait"""
    raw = without_stream_windows()
    for _ in range(12):
        raw.call("KV/Range", framed(pb.RangeRequest(**JOBS).SerializeToString()))
    raw.flush()
    until(lambda: metric("buffered_bytes") > 39000000)
    short = pb.RangeRequest(keys_only=True, **JOBS)
    update = pb.TxnRequest(success=[pb.RequestOp(request_put=pb.PutRequest(key=b"leader"))],
                           failure=[pb.RequestOp(request_range=short)])
    is_answered(raw, "KV/Txn", update.SerializeToString())
    is_answered(raw, "KV/Range", short.SerializeToString())
    is_answered(raw, "Lease/LeaseKeepAlive", pb.LeaseKeepAliveRequest(ID=7).SerializeToString())
    assert metric("buffered_bytes") < 45000000
    equal(len(server.kv.Range(pb.RangeRequest(**JOBS), WAIT_MAX).kvs), 10)
    raw.socket.close()
    until(lambda: metric("buffered_bytes") < 1 << 20)


def page_beside_lists() -> None:
    """a page of 400 KB passes longer lists that wait"""
    for n in range(40):
        server.put(b"page/%d" % n, b"x" * 10000)
    raw = without_stream_windows()
    for _ in range(4):
        raw.call("KV/Range", framed(pb.RangeRequest(**JOBS).SerializeToString()))
        raw.next(h2.events.ResponseReceived)
    page = pb.RangeRequest(key=b"page/", range_end=b"page0").SerializeToString()
    equal(raw.call("KV/Range", framed(page)), raw.next(h2.events.ResponseReceived).stream_id)
    assert metric("buffered_bytes") > 40400000
    raw.socket.close()


def unread_lists() -> None:
    """lists that stay unread are canceled, and their connections stay open"""
    clients = [without_stream_windows() for _ in range(2)]
    for raw in clients * 3:
        raw.call("KV/Range", framed(pb.RangeRequest(**JOBS).SerializeToString()))
        raw.next(h2.events.ResponseReceived)
    until(lambda: metric("calls_evicted_total"))
    equal(metric("connections_evicted_total"), 0)
    for raw in clients:
        raw.socket.close()


def many_streams() -> None:
    """1500 watch streams leave room for a request on their connection"""
    raw = without_stream_windows()
    create = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k")).SerializeToString()
    for _ in range(1500):
        raw.call("Watch/Watch", framed(create), False)
    is_answered(raw, "KV/Put", pb.PutRequest(key=b"other").SerializeToString())
    raw.socket.close()


def fragments() -> None:
    """a revision of 10 MB comes whole, or in fragments if the watcher accepts them"""
    create = '{"key":"am9iLw==","range_end":"am9iMA==","prev_kv":true,"fragment":%s}'
    whole, parts = json_watch(create % "false"), json_watch(create % "true")
    server.kv.DeleteRange(pb.DeleteRangeRequest(**JOBS), WAIT_MAX)
    for s, wanted in (whole, [(10, False)]), (parts, [(1, True)] * 9 + [(1, False)]):
        with s, s.makefile("rb") as lines:
            for count, fragment in wanted:
                result = json.loads(lines.read(int(lines.readline(), 16) + 2))["result"]
                equal((len(result["events"]), result.get("fragment", False)), (count, fragment))


def at_compaction() -> None:
    """the events of the compacted revision have no previous version, and later ones have"""
    _, compacted, last = (server.put(b"c", value) for value in (b"1", b"2", b"3"))
    server.kv.Compact(pb.CompactionRequest(revision=compacted), WAIT_MAX)
    watch = Watch(server)
    watch.create(key=b"c", start_revision=compacted, prev_kv=True)
    equal([event.prev_kv.value for event in watch.events(last)], [b"", b"2"])
    watch.close()


run(shared_event, shared_bytes, unread_watch, message_size, beside_lists, page_beside_lists,
    unread_lists, many_streams, fragments, at_compaction)
