# SPDX-License-Identifier: GPL-2.0
"""elections.py GATEWAY PID OTHER HASTY REPLICA_PID...: calls that end early, and observers.

OTHER and HASTY are gateways too, of which HASTY has a short --timeout. The last case ends GATEWAY.
"""
import contextlib
import itertools
import os
import signal
import socket
import sys
from collections.abc import Iterator
from typing import Any

import grpc
from cases import WAIT_MAX, Server, equal, pb, run, until
from contenders import GrpcCall, JsonCall, candidates, observe
from raw import connect

gateway, other, hasty = Server(sys.argv[1]), Server(sys.argv[3]), Server(sys.argv[4])
gateway_pid, replicas = int(sys.argv[2]), [int(pid) for pid in sys.argv[5:]]
lease_ids = itertools.count(1)
EXPIRED = 4, "context deadline exceeded"


@contextlib.contextmanager
def paused(*pids: int) -> Iterator[None]:
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def new_lease() -> int:
    return int(other.lease.LeaseGrant(pb.LeaseGrantRequest(ID=next(lease_ids), TTL=9000),
                                      WAIT_MAX).ID)


def queue(name: bytes) -> list[int]:
    return [kv.lease for kv in candidates(other, name)]


def settle(server: Server = gateway) -> None:
    """Wait for the gateway's outstanding write, and for the two transactions that may follow it."""
    def is_ordered() -> bool:
        with contextlib.suppress(grpc.RpcError):
            return bool(server.put(b"settled"))
        return False

    for _ in range(3):
        until(is_ordered)


def lock(name: bytes, lease: int) -> Any:
    return GrpcCall(other, "Lock", name=name, lease=lease).result().key


def give_up(name: bytes, lease: int, method: str = "Lock") -> None:
    equal(JsonCall(gateway, method, "100m", name=name, lease=lease).result(), EXPIRED)


def late_answers() -> None:
    """calls that end while the cluster pauses leave no key, however often they were repeated"""
    leases = [new_lease() for _ in range(4)]
    with paused(*replicas):
        lost = JsonCall(gateway, "Lock", name=b"late", lease=leases[0])
        for _ in range(3):
            give_up(b"late", leases[1])
        give_up(b"late", leases[2], "Campaign")
        lost.cancel()
        equal(GrpcCall(hasty, "Lock", name=b"late", lease=leases[3]).result(),
              (14, "etcdserver: request timed out"))
    settle()
    settle(hasty)
    until(lambda: not queue(b"late"))


def late_withdrawal() -> None:
    """a withdrawal outlasts a pause that is longer than --timeout"""
    holder, waiter = new_lease(), new_lease()
    lock(b"outlast", holder)
    # On a busy machine the call may time out before it has queued.
    while True:
        call = GrpcCall(hasty, "Lock", name=b"outlast", lease=waiter)
        until(lambda: call.future.done() or queue(b"outlast") == [holder, waiter])
        if not call.future.done():
            break
    with paused(*replicas):
        call.cancel()
        equal(GrpcCall(hasty, "Leader", name=b"outlast").result()[0], 14)
    until(lambda: queue(b"outlast") == [holder])


def retry_here() -> None:
    """a retry keeps its key, and a holder keeps its lock although it gives up a further call"""
    lease = new_lease()
    with paused(*replicas):
        give_up(b"retry", lease)
        retry = GrpcCall(gateway, "Lock", name=b"retry", lease=lease)
    assert retry.result().key
    with paused(*replicas):
        give_up(b"retry", lease)
    settle()
    equal(queue(b"retry"), [lease])


def retry_elsewhere() -> None:
    """a retry at another gateway survives the first call's withdrawal, and withdraws in turn"""
    holder, waiter = new_lease(), new_lease()
    lock(b"moved", holder)
    first = JsonCall(gateway, "Lock", name=b"moved", lease=waiter)
    until(lambda: queue(b"moved") == [holder, waiter])
    with paused(gateway_pid):
        first.cancel()
        retry = GrpcCall(other, "Lock", name=b"moved", lease=waiter)
        until(lambda: candidates(other, b"moved")[1].version == 2)
    settle()
    equal(queue(b"moved"), [holder, waiter])
    retry.cancel()
    until(lambda: queue(b"moved") == [holder])


def two_gateways() -> None:
    """a winner keeps its lock when a later call of its lease is canceled at another gateway"""
    holder, waiter = new_lease(), new_lease()
    key = lock(b"twice", holder)
    winner = GrpcCall(other, "Lock", name=b"twice", lease=waiter)
    until(lambda: queue(b"twice") == [holder, waiter])
    later = JsonCall(gateway, "Lock", name=b"twice", lease=waiter)
    until(lambda: candidates(other, b"twice")[1].version == 2)
    settle()
    with paused(gateway_pid):
        later.cancel()
        GrpcCall(other, "Unlock", key=key).result()
        assert winner.result().key
    settle()
    equal(queue(b"twice"), [waiter])


def bounded() -> None:
    """new contenders are refused while too many keys wait for their withdrawal"""
    lease = new_lease()

    def attempt(name: bytes) -> Any:
        return JsonCall(gateway, "Campaign", "1m", name=name, lease=lease,
                        value=bytes(1 << 20)).result()

    with paused(*replicas):
        assert any(attempt(b"full/%d" % n) == (8, "etcdserver: too many requests")
                   for n in range(400))
    until(lambda: attempt(b"full/again")[0] != 8)
    # Large writes take turns, so this one follows those of the contenders.
    gateway.put(b"large", bytes(1 << 20))
    settle()
    until(lambda: not queue(b"full"))


def until_text(s: socket.socket, wanted: bytes) -> None:
    received = b""
    while wanted not in received:
        part = s.recv(4096)
        assert part, received
        received += part
    s.close()


def deadlines() -> None:
    """waiting calls, streams and incomplete requests end at their deadline"""
    holder, waiter = new_lease(), new_lease()
    lock(b"deadline", holder)
    give_up(b"deadline", waiter)
    give_up(b"deadline", waiter, "Campaign")
    for path, body, missing in [("election/observe", '{"name":"eA=="}', 0),
                                ("watch", '{"create_request":{"key":"eA=="}}', 0),
                                ("lease/keepalive", '{"ID":1}', 1), ("kv/put", "{", 1)]:
        s = connect()
        s.sendall(f"POST /v3/{path} HTTP/1.1\r\nGrpc-Timeout: 200m\r\n"
                  f"Content-Length: {len(body) + missing}\r\n\r\n{body}".encode())
        until_text(s, b"context deadline exceeded")
    settle()
    until(lambda: queue(b"deadline") == [holder])


def proclaim_without_lease() -> None:
    """Proclaim without a lease leaves the key on its own one"""
    lease = new_lease()
    leader = GrpcCall(other, "Campaign", name=b"keep", lease=lease).result().leader
    leader.lease = 0
    GrpcCall(other, "Proclaim", leader=leader, value=b"new").result()
    equal([(kv.lease, kv.value) for kv in candidates(other, b"keep")], [(lease, b"new")])


def compact() -> None:
    other.kv.Compact(pb.CompactionRequest(revision=other.put(b"compacted")), WAIT_MAX)


def observer() -> None:
    """an observer gets each value of the leader despite a compaction, and then the next leader"""
    leader = GrpcCall(other, "Campaign", name=b"seen", lease=new_lease()).result().leader
    stream = observe(other, b"seen")
    next(stream)
    for n in range(100):
        other.put(b"seen/waiting%d" % n, b"successor %d" % n)
    values = [b"%d" % n for n in range(200)]
    for call in [GrpcCall(other, "Proclaim", leader=leader, value=value) for value in values]:
        call.result()
    compact()
    equal(sorted(next(stream).kv.value for _ in values), sorted(values))
    GrpcCall(other, "Resign", leader=leader).result()
    equal(next(stream).kv.value, b"successor 0")
    other.kv.DeleteRange(pb.DeleteRangeRequest(key=b"seen/", range_end=b"seen0"), WAIT_MAX)
    other.put(b"seen/last", b"last")
    equal(next(stream).kv.value, b"last")
    stream.cancel()


def observer_behind() -> None:
    """an observer whose events are compacted goes on with the latest leader"""
    other.put(b"behind/a", b"first")
    stream = observe(gateway, b"behind")
    next(stream)
    with paused(gateway_pid):
        other.put(b"behind/b", b"second")
        other.kv.DeleteRange(pb.DeleteRangeRequest(key=b"behind/a"), WAIT_MAX)
        compact()
    equal(next(stream).kv.value, b"second")
    other.put(b"behind/b", b"third")
    equal(next(stream).kv.value, b"third")
    stream.cancel()


def health() -> None:
    """gRPC's health check knows only the empty name, and says NOT_SERVING without a quorum"""
    check = gateway.channel.unary_unary("/grpc.health.v1.Health/Check")
    equal(check.future(b"\x0a\x07billing", WAIT_MAX).code(), grpc.StatusCode.NOT_FOUND)
    with paused(*replicas):
        equal(check(b"", WAIT_MAX), b"\x08\x02")
    until(lambda: check(b"", WAIT_MAX) == b"\x08\x01")


def stop() -> None:
    """a gateway that is told to stop withdraws the keys of its waiting calls"""
    holder, waiter = new_lease(), new_lease()
    lock(b"stop", holder)
    call = JsonCall(gateway, "Lock", name=b"stop", lease=waiter)
    until(lambda: queue(b"stop") == [holder, waiter])
    settle()
    with paused(*replicas):
        os.kill(gateway_pid, signal.SIGTERM)
        equal(call.result(), (14, "etcdserver: server stopped"))
    until(lambda: queue(b"stop") == [holder])


run(late_answers, late_withdrawal, retry_here, retry_elsewhere, two_gateways, deadlines,
    proclaim_without_lease, observer, observer_behind, health, bounded, stop)
