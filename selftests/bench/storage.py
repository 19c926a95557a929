# SPDX-License-Identifier: GPL-2.0
"""The parts of targets.py that measure what the store of pbftctl init reads, writes and computes.

KEYS, STATE_MB, DELETED and IDLE_SECONDS shorten them.
"""
import os
import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial

from joined import Joined, go_program, started
from local import BUILD, ETCD, HERE, MEMORY, Peer, cpu_seconds, run
from rounds import figure, figures, in_turns, row, table
from sustained import etcdctl, grpc, on_etcd, on_replicas, put_request, puts, rates, transactions

OUT = BUILD / "bench"
KEYS = int(os.environ.get("KEYS", "1000000"))
DELETED = int(os.environ.get("DELETED", "200000"))
# An idle replica takes a checkpoint about once a minute.
IDLE_SECONDS = int(os.environ.get("IDLE_SECONDS", "130"))
STATE_MB = int(os.environ.get("STATE_MB", "1000"))
VALUE, MISSED = 1900, 18000     # bytes; a minute of make soak


def put(cluster: Joined, keys: int, count: int, *options: object) -> None:
    cluster.load("put", 1, "--warmup", 0, "--key-space", keys, "--ops", count, *options)


def restart() -> Iterator[str]:
    yield "## A start after a power cut\n"
    yield from table("after a power cut", "after a kill")
    with ExitStack() as stack:
        cluster = started(stack, MEMORY)
        put(cluster, KEYS, KEYS, "-d", 64, "--sequential")
        put(cluster, KEYS, 4000, "-d", 16)
        for i in range(4):
            cluster.kill(i)

        def cost(power_cut: bool) -> float:
            if power_cut:
                cluster.reboot(1)
            cluster.start(1)
            cluster.wait_logged("log-1", "at batch")
            seconds = cpu_seconds(cluster.pid(1))
            cluster.kill(1)
            return seconds

        yield row(f"processor time with {KEYS:,} keys, s",
                  *in_turns(partial(cost, True), partial(cost, False)), 2, aim=4)


def catch_up() -> Iterator[str]:
    def fetch(cluster: Joined, keys: int) -> float:
        cluster.kill(3)
        put(cluster, keys, MISSED, "-d", 4, "--value-size", VALUE)
        began, last = time.monotonic(), cluster.status(0)["last_exec"]
        cluster.start(3)
        cluster.wait_logged("log-3", "ready")
        cluster.pbftctl("wait", cluster.name(3), "--synced", "--seq", last)
        return time.monotonic() - began

    yield "## Catching up\n"
    yield from table(f"{STATE_MB} MB", f"{STATE_MB // 5} MB")
    with ExitStack() as stack:
        rounds = []
        for keys in STATE_MB * 10**6 // VALUE, STATE_MB * 10**6 // VALUE // 5:
            cluster = started(stack, OUT)
            put(cluster, keys, keys, "-d", 64, "--value-size", VALUE, "--sequential")
            rounds.append(partial(fetch, cluster, keys))
        yield row(f"from the start until {MISSED:,} missed writes are there, s",
                  *in_turns(*rounds), 2, aim=2)


def writers() -> Iterator[str]:
    yield "## Writers on a disk, with purging\n"
    yield from table("kpbft", run([ETCD, "name"]).strip())
    small = on_replicas(OUT, puts(64, 1))
    yield row("`put`, 64 clients: operations a second", rates(small),
              rates(on_etcd(OUT, grpc("Put", put_request(100)))), 0)
    large = on_replicas(OUT, transactions(4096))
    yield row("transactions of 4 KB through the gateway, 64 clients: operations a second",
              rates(large), rates(on_etcd(OUT, transactions(4096))), 0, aim=0.85, higher=True)
    yield ""
    yield from figures("for each write")
    yield figure("bytes to one database, `put`", [each.database_bytes for each in small])
    for name, rounds in ("`put`", small), ("transaction", large):
        yield figure(f"processor time of all replicas, {name}, µs", [r.cpu_us for r in rounds])


def deletion() -> Iterator[str]:
    def wait(endpoint: str) -> float:
        return float(run([generator, endpoint, "deletion", DELETED, 1]).split()[1])

    generator = go_program(HERE.parent / "etcd/load.go")
    yield "## A watcher of a large deletion\n"
    with ExitStack() as stack:
        ours, etcd = started(stack, OUT), Peer(stack, OUT, ETCD)
        ours.start_gateway()
        yield from table("`pbft-etcd`", etcd.name)
        yield row(f"until the last event of {DELETED:,} keys, ms",
                  *in_turns(partial(wait, ours.endpoint), partial(wait, etcd.leader())), 0, aim=4)


def idle() -> Iterator[str]:
    with ExitStack() as stack:
        cluster = started(stack, OUT)
        cluster.start_gateway()
        etcdctl(cluster.endpoint, "lease", "grant", 86400)
        time.sleep(IDLE_SECONDS / 10)
        before = cluster.written(1)
        time.sleep(IDLE_SECONDS)
        yield ("## An idle cluster\n\nWith one long lease, a backup writes "
               f"{(cluster.written(1) - before) / IDLE_SECONDS:.0f} bytes a second.")


PARTS = writers, restart, catch_up, deletion, idle
