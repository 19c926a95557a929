# SPDX-License-Identifier: GPL-2.0
"""Measures writes under a load that never pauses, so that the figures include purging.

The service mvcc purges compacted history in portions, after a grace period of ten seconds. A
cluster that took turns with another would catch up on that in its pauses. So one system runs at
a time, and its rounds follow each other.
"""
import json
import os
import struct
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from joined import Joined
from local import ETCD, Failed, Peer, Servers, cpu_seconds, run
from rounds import ROUNDS

RETAIN = "1s"
GRACE = 10      # seconds
# The first grace periods have no purging, and the next ones make up for that.
WARMUP = float(os.environ.get("WARMUP", 6 * GRACE))
CLIENTS = 64

# Returns the command of a load on these servers, whose etcd endpoint is given.
Load = Callable[[Servers, str], list[object]]


class Round(NamedTuple):
    per_second: float
    cpu_us: float = 0           # of all replicas, for a write
    database_bytes: float = 0   # at a backup, for a write


def etcdctl(endpoint: str, *arguments: object) -> str:
    return run(["etcdctl", "--endpoints", endpoint, "--command-timeout=60s", *arguments],
               env={**os.environ, "ETCDCTL_API": "3"})


def puts(clients: int, depth: int) -> Load:
    def command(cluster: Servers, _: str) -> list[object]:
        assert isinstance(cluster, Joined)
        cluster.add_clients(clients)
        return cluster.bench(clients, "-w", "put", "-d", depth, "--seconds", 36000)

    return command


def field(number: int, content: bytes) -> bytes:
    """Encode a field of a protocol buffer, of less than 16 KiB."""
    size = len(content)
    length = [size] if size < 128 else [size & 127 | 128, size >> 7]
    return bytes([number << 3 | 2, *length]) + content


def grpc(method: str, message: bytes) -> Load:
    def command(servers: Servers, endpoint: str) -> list[object]:
        request = servers.dir / "request"
        request.write_bytes(struct.pack(">BI", 0, len(message)) + message)
        etcdctl(endpoint, "put", "key", "first")
        return ["h2load", "-c", CLIENTS, "-D", 36000, "-d", request, "-H", "te: trailers", "-H",
                "content-type: application/grpc", f"http://{endpoint}/etcdserverpb.KV/{method}"]

    return command


def put_request(size: int) -> bytes:
    return field(1, b"key") + field(2, os.urandom(size))


def transactions(size: int) -> Load:
    """Update a key as Kubernetes does: compare its revision, and put it or else get it."""
    modified = b"\x08\x01\x10\x02" + field(3, b"key") + b"\x30\x00"     # mod_revision > 0
    return grpc("Txn", field(1, modified) + field(2, field(2, put_request(size))) +
                field(3, field(1, field(1, b"key"))))


def measure(servers: Servers, endpoint: str, load: Load,
            *meters: Callable[[], float]) -> list[Round]:
    """Count the writes by the revision, which leaves out the requests that are refused."""
    def read() -> list[float]:
        header = json.loads(etcdctl(endpoint, "get", "none", "-w", "json"))["header"]
        return [header["revision"], time.monotonic(), *(meter() for meter in meters)]

    servers.spawn("load", *load(servers, endpoint))
    time.sleep(WARMUP)
    rounds, before = [], read()
    for _ in range(ROUNDS):
        time.sleep(GRACE)
        after = read()
        writes, seconds, *used = (b - a for a, b in zip(before, after))
        if not writes or servers.processes["load"].poll() is not None:
            raise Failed(f"the load has failed: {(servers.dir / 'load').read_text()[-1500:]}")
        rounds.append(Round(writes / seconds, *(amount / writes for amount in used)))
        before = after
    return rounds


def on_replicas(parent: Path, load: Load) -> list[Round]:
    with ExitStack() as stack:
        cluster = Joined(stack, parent, retain=RETAIN)
        cluster.start_all()
        cluster.start_gateway()
        rounds = measure(cluster, cluster.endpoint, load,
                         lambda: 1e6 * sum(cpu_seconds(cluster.pid(i)) for i in range(4)),
                         lambda: cluster.written(1) - int(cluster.status(1)["journal"]["bytes"]))
    return rounds


def on_etcd(parent: Path, load: Load) -> list[Round]:
    with ExitStack() as stack:
        etcd = Peer(stack, parent, ETCD, RETAIN)
        rounds = measure(etcd, etcd.leader(), load)
    return rounds


def rates(rounds: list[Round]) -> list[float]:
    return [each.per_second for each in rounds]
