# SPDX-License-Identifier: GPL-2.0
"""The parts of targets.py that measure what the store of pbftctl init reads, writes and computes.

Each compares with etcd, with the release RELEASE, or with itself. KEYS, STATE_MB, DELETED and
IDLE_SECONDS shorten them.
"""
import os
import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from joined import Joined, go_program
from local import BUILD, ETCD, HERE, MEMORY, Peer, cpu_seconds, run
from rounds import in_turns, row, table
from sustained import etcdctl, on_etcd, on_replicas, puts, rates, transactions

OUT = BUILD / "bench"
RELEASE = os.environ.get("RELEASE", "previous")
KEYS = int(os.environ.get("KEYS", "1000000"))
DELETED = int(os.environ.get("DELETED", "200000"))
# An idle replica takes a checkpoint about once a minute.
IDLE_SECONDS = int(os.environ.get("IDLE_SECONDS", "130"))
STATE_MB = int(os.environ.get("STATE_MB", "1000"))
VALUE, MISSED = 1900, 18000     # bytes; a minute of make soak


def start(stack: ExitStack, parent: Path, programs: Path = BUILD / "bin") -> Joined:
    cluster = Joined(stack, parent, programs=programs)
    cluster.start_all()
    return cluster


def put(cluster: Joined, keys: int, count: int, *options: object) -> None:
    run(cluster.bench(1, "-w", "put", "--warmup", 0, "--key-space", keys, "--ops", count, *options))


def versions(release: str = RELEASE) -> list[Path]:
    """Build the release, and return the programs' directories of this tree and of that."""
    commit = run([HERE.parent / "released/lookup", release]).split()[1]
    tree = OUT / f"release-{commit}"
    run([HERE.parents[1] / "scripts/build-release", tree,
         *(f"build/bin/{name}" for name in ("pbftctl", "pbftd", "pbft-bench", "pbft-etcd"))],
        env={**os.environ, "RELEASE": commit})
    return [BUILD / "bin", tree / "build/bin"]


def restart() -> Iterator[str]:
    yield "## A start after a power cut\n"
    yield from table("after a power cut", "after a kill")
    with ExitStack() as stack:
        cluster = start(stack, MEMORY)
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
            cluster = start(stack, OUT)
            put(cluster, keys, keys, "-d", 64, "--value-size", VALUE, "--sequential")
            rounds.append(partial(fetch, cluster, keys))
        yield row(f"from the start until {MISSED:,} missed writes are there, s",
                  *in_turns(*rounds), 2, aim=2)


def database() -> Iterator[str]:
    yield "## Bytes written to the database\n"
    yield from table("now", RELEASE)
    ours, theirs = ([each.database_bytes for each in on_replicas(OUT, puts(64, 1), programs)]
                    for programs in versions())
    yield row("a `put` of 64 clients, at a backup", ours, theirs, 0, aim=0.45)


def processor() -> Iterator[str]:
    yield "## Processor time of all replicas\n\nMicroseconds for a write.\n"
    yield from table("now", RELEASE)
    for name, load in (("`put`, 4 clients with 64 outstanding", puts(4, 64)),
                       ("transactions of 256 bytes, through the gateway", transactions(256)),
                       ("transactions of 4 KB, through the gateway", transactions(4096))):
        ours, theirs = ([each.cpu_us for each in on_replicas(OUT, load, programs)]
                        for programs in versions())
        yield row(name, ours, theirs, 0, aim=0.75)


def kubernetes() -> Iterator[str]:
    name, load = "transactions of 4 KB a second, 64 clients", transactions(4096)
    tree, release = versions()
    yield f"## Kubernetes' writes on a disk\n\nOn {run([HERE / 'processors.sh']).strip()}.\n"
    yield from table("`pbft-etcd`", run([ETCD, "name"]).strip())
    ours = rates(on_replicas(OUT, load, tree))
    yield row(name, ours, rates(on_etcd(OUT, load)), 0, aim=0.85, higher=True) + "\n"
    yield from table("now", run([release / "pbft-etcd", "--version"]).strip())
    yield row(name, ours, rates(on_replicas(OUT, load, release)), 0, aim=1.2, higher=True)


def deletion() -> Iterator[str]:
    def wait(endpoint: str) -> float:
        return float(run([generator, endpoint, "deletion", DELETED, 1]).split()[1])

    generator = go_program(HERE.parent / "etcd/load.go")
    yield "## A watcher of a large deletion\n"
    with ExitStack() as stack:
        ours, etcd = start(stack, OUT), Peer(stack, OUT, ETCD)
        ours.start_gateway()
        yield from table("`pbft-etcd`", etcd.name)
        yield row(f"until the last event of {DELETED:,} keys, ms",
                  *in_turns(partial(wait, ours.endpoint), partial(wait, etcd.leader())), 0, aim=4)


def idle() -> Iterator[str]:
    yield "## An idle cluster\n"
    yield from table("now", RELEASE)
    with ExitStack() as stack:
        both = [start(stack, OUT, programs) for programs in versions()]
        for cluster in both:
            cluster.start_gateway()
            etcdctl(cluster.endpoint, "lease", "grant", 86400)
        time.sleep(IDLE_SECONDS / 10)
        before = [cluster.written(1) for cluster in both]
        time.sleep(IDLE_SECONDS)
        ours, theirs = ((c.written(1) - was) / IDLE_SECONDS for c, was in zip(both, before))
        yield row("bytes a second that a backup writes, with one long lease", [ours], [theirs], 0,
                  aim=0.05)


PARTS = restart, catch_up, database, processor, kubernetes, deletion, idle
