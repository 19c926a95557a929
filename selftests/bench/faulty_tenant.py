# SPDX-License-Identifier: GPL-2.0
"""A light application beside a heavy one, both with legal requests of etcd's API, for faults.py."""
import os
import statistics
import struct
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from typing import Any, NamedTuple

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb, rpc_pb2_grpc as stubs

from faulty_cluster import BIN, assign_role
from joined import FIRST_CLIENT, Joined
from local import ETCD, MEMORY, Failed, Peer, Servers, stop

KEYS = 10000    # of the heavy application
RATE = 100      # of the light application's updates
TTL = 3         # of its lease
PATIENCE = 120  # seconds for one call
ALL = {"key": b"/heavy/k", "range_end": b"/heavy/l"}


class Load(NamedTuple):
    text: str
    method: str
    request: Any
    connections: int    # each has one outstanding request


class Waits(NamedTuple):
    median: float       # in seconds
    longest: float
    kept_lease: bool


def put(key: bytes, size: int) -> Any:
    return pb.RequestOp(request_put=pb.PutRequest(key=key, value=os.urandom(size)))


def guarded(count: int) -> Any:
    """Return a put that depends on so many comparisons with all keys."""
    guard = pb.Compare(result=pb.Compare.GREATER, target=pb.Compare.VERSION, version=0, **ALL)
    return pb.TxnRequest(compare=[guard] * count, success=[put(b"/heavy/guarded", 100)])


LOADS = (
    Load("8 lists of 10,000 keys", "Range", pb.RangeRequest(**ALL), 8),
    Load("32 counts of them", "Range", pb.RangeRequest(count_only=True, **ALL), 32),
    Load("64 transactions that compare them", "Txn", guarded(1), 64),
    Load("2 that compare them 90 times", "Txn", guarded(90), 2),
    Load("64 transactions of 128 puts", "Txn",
         pb.TxnRequest(success=[put(b"/heavy/b%d" % i, 100) for i in range(128)]), 64),
    Load("8 puts of 1 MiB", "Put", put(b"/heavy/large", 1 << 20).request_put, 8),
)


class Tenants:
    """The two applications, at the endpoints @light and @heavy of these @servers."""

    def __init__(self, servers: Servers, light: str, heavy: str) -> None:
        self.servers, self.heavy_endpoint = servers, heavy
        self.channel = self._connect(light)
        self.light, self.heavy = stubs.KVStub(self.channel), stubs.KVStub(self._connect(heavy))
        for first in range(0, KEYS, 100):
            puts = [put(b"/heavy/k%05d" % i, 500) for i in range(first, first + 100)]
            self.light.Txn(pb.TxnRequest(success=puts), PATIENCE)
        # Pass the checkpoint that writes these keys.
        self._update(3)

    def _connect(self, endpoint: str) -> Any:
        return self.servers.stack.enter_context(grpc.insecure_channel(
            endpoint, [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)]))

    def _update(self, seconds: float) -> list[float]:
        """Send updates at a fixed rate, without waiting for answers. Return how long each took."""
        waits: list[float] = []
        calls, answered, began = [], threading.Semaphore(0), time.monotonic()

        def done(sent: float, call: object) -> None:
            waits.append(time.monotonic() - sent)
            answered.release()

        for i in range(max(1, round(seconds * RATE))):
            time.sleep(max(0, began + i / RATE - time.monotonic()))
            key = b"/light/%d" % (i % 50)
            guard = pb.Compare(key=key, result=pb.Compare.LESS, target=pb.Compare.MOD,
                               mod_revision=1 << 60)
            request = pb.TxnRequest(compare=[guard], success=[put(key, 1000)])
            sent = time.monotonic()
            calls.append(self.light.Txn.future(request, PATIENCE))
            calls[-1].add_done_callback(partial(done, sent))
        for call in calls:
            call.result()
            answered.acquire()
        return waits

    def _start(self, load: Load) -> None:
        body, path = load.request.SerializeToString(), self.servers.dir / "request"
        path.write_bytes(struct.pack(">BI", 0, len(body)) + body)
        self.servers.spawn("load", "h2load", "-c", load.connections, "-D", 36000, "-d", path,
                           "-H", "te: trailers", "-H", "content-type: application/grpc",
                           f"http://{self.heavy_endpoint}/etcdserverpb.KV/{load.method}")
        time.sleep(0.5)

    def _stop(self, load: Load) -> None:
        if self.servers.processes["load"].poll() is not None:
            raise Failed("the heavy application has ended early")
        stop(self.servers.processes["load"])
        # h2load cannot see a refusal. This call can, and also waits for what is still queued.
        getattr(self.heavy, load.method)(load.request, PATIENCE)

    def measure(self, load: "Load | None", seconds: float) -> Waits:
        """Let the light application hold a lease and send updates, beside the heavy one's @load."""
        leases, ended = stubs.LeaseStub(self.channel), threading.Event()
        lease = leases.LeaseGrant(pb.LeaseGrantRequest(TTL=TTL), PATIENCE).ID

        def renewals() -> Iterator[Any]:
            while not ended.wait(TTL / 3):
                yield pb.LeaseKeepAliveRequest(ID=lease)

        with ExitStack() as stack:
            stack.callback(leases.LeaseKeepAlive(renewals()).cancel)
            stack.callback(ended.set)
            self.light.Put(pb.PutRequest(key=b"/light/lock", lease=lease), PATIENCE)
            if load:
                self._start(load)
            waits = self._update(seconds)
            kept = self.light.Range(pb.RangeRequest(key=b"/light/lock"), PATIENCE).count
        if load:
            self._stop(load)
        return Waits(statistics.median(waits), max(waits), bool(kept))


def on_etcd(stack: ExitStack) -> Tenants:
    """Each application uses a follower of its own, as each has its own gateway with kpbft."""
    etcd = Peer(stack, MEMORY, ETCD)
    members = [node.rpartition(":")[0] for node in etcd.env["PEER_NODES"].split()[:3]]
    return Tenants(etcd, *(member for member in members if member != etcd.leader()))


def on_replicas(cluster: Joined) -> Tenants:
    """Start the @cluster. The heavy application gets its own key, role and gateway."""
    client, endpoint = FIRST_CLIENT + 1, cluster.machine(4)
    cluster.start_all()
    cluster.start_gateway()
    cluster.add_clients(2)
    assign_role(cluster, client, "/heavy/")
    cluster.spawn("heavy", BIN / "pbft-etcd", "-c", cluster.conf, "-k", cluster.key(client),
                  "-l", endpoint)
    cluster.wait_logged("heavy", "listening")
    return Tenants(cluster, cluster.endpoint, endpoint)
