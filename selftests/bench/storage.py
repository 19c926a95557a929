# SPDX-License-Identifier: GPL-2.0
"""The parts of targets.py that measure what the store of pbftctl init reads, writes and computes.

Each compares with etcd, with the release RELEASE, or with itself. KEYS, STATE_MB, DELETED and
IDLE_SECONDS shorten them.
"""
import json
import os
import struct
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from joined import FIRST_CLIENT, Joined, go_program
from local import BUILD, ETCD, HERE, MEMORY, Failed, Peer, cpu_seconds, run
from rounds import RETAIN, in_turns, row, table

OUT = BUILD / "bench"
RELEASE = os.environ.get("RELEASE", "e3f5b443")
KEYS = int(os.environ.get("KEYS", "1000000"))
DELETED = int(os.environ.get("DELETED", "200000"))
# An idle replica takes a checkpoint about once a minute.
IDLE_SECONDS = int(os.environ.get("IDLE_SECONDS", "130"))
STATE_MB = int(os.environ.get("STATE_MB", "1000"))
VALUE, MISSED = 1900, 18000     # bytes; a minute of make soak
SECONDS = 4     # of one round; several times the retention
CLIENTS = 64


def start(stack: ExitStack, parent: Path, programs: Path = BUILD / "bin",
          retain: str = RETAIN) -> Joined:
    cluster = Joined(stack, parent, programs=programs)
    cluster.retain = retain
    cluster.start_all()
    return cluster


def with_release(stack: ExitStack, retain: str = RETAIN) -> list[Joined]:
    """Start a cluster of this tree and one of the release, each by its own pbftctl init."""
    tree = OUT / f"release-{RELEASE}"
    run([HERE.parents[1] / "scripts/first-release", tree,
         *(f"build/bin/{name}" for name in ("pbftctl", "pbftd", "pbft-bench", "pbft-etcd"))],
        env={**os.environ, "RELEASE": RELEASE})
    return [start(stack, OUT, programs, retain) for programs in (BUILD / "bin", tree / "build/bin")]


def puts(cluster: Joined, clients: int, *options: object) -> int:
    """Run pbft-bench, and return the number of its puts."""
    return int(json.loads(run([
        cluster.programs / "pbft-bench", "-c", cluster.conf, "--keys", cluster.dir, "--json", "-",
        "--clients", f"{FIRST_CLIENT}-{FIRST_CLIENT + clients - 1}", "-w", "put", "--warmup", 0,
        *options]))["operations"])


def etcdctl(endpoint: str, *arguments: object) -> str:
    return run(["etcdctl", "--endpoints", endpoint, "--command-timeout=60s", *arguments],
               env={**os.environ, "ETCDCTL_API": "3"})


def field(number: int, content: bytes) -> bytes:
    """Encode a field of a protocol buffer, of less than 16 KiB."""
    size = len(content)
    return bytes([number << 3 | 2, *([size] if size < 128 else [size & 127 | 128, size >> 7])]) + \
        content


def transactions(endpoint: str, directory: Path, size: int) -> int:
    """Let h2load update a key as Kubernetes does: compare its revision, and put or else get.
    Return the number of revisions that this has added, which leaves out refused requests.
    """
    def revision() -> int:
        return int(json.loads(etcdctl(endpoint, "put", "key", "v", "-w", "json"))
                   ["header"]["revision"])

    key = field(1, b"key")
    modified = b"\x08\x01\x10\x02" + field(3, b"key") + b"\x30\x00"     # mod_revision > 0
    message = (field(1, modified) + field(2, field(2, key + field(2, os.urandom(size)))) +
               field(3, field(1, key)))
    (directory / "request").write_bytes(struct.pack(">BI", 0, len(message)) + message)
    before = revision()
    run(["h2load", "-c", CLIENTS, "-D", SECONDS, "-d", directory / "request", "-H", "te: trailers",
         "-H", "content-type: application/grpc", f"http://{endpoint}/etcdserverpb.KV/Txn"])
    if (count := revision() - before - 1) <= 0:
        raise Failed(f"no transaction has succeeded at {endpoint}")
    return count


def written(cluster: Joined) -> int:
    """Return the bytes that a backup has passed to write(). Datagrams do not count."""
    return int(Path(f"/proc/{cluster.pid(1)}/io").read_text().partition("wchar:")[2].split()[0])


def leader_of(etcd: Peer) -> str:
    return (etcd.dir / "leader").read_text().strip().removeprefix("http://")


def restart() -> Iterator[str]:
    yield "## A start after a power cut\n"
    yield from table("after a power cut", "after a kill")
    with ExitStack() as stack:
        cluster = start(stack, MEMORY, retain="1h")
        puts(cluster, 1, "-d", 64, "--key-space", KEYS, "--sequential", "--ops", KEYS)
        puts(cluster, 1, "-d", 16, "--key-space", KEYS, "--ops", 4000)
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
        puts(cluster, 1, "-d", 4, "--key-space", keys, "--value-size", VALUE, "--ops", MISSED)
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
            cluster = start(stack, OUT, retain="1h")
            puts(cluster, 1, "-d", 64, "--key-space", keys, "--value-size", VALUE, "--sequential",
                 "--ops", keys)
            rounds.append(partial(fetch, cluster, keys))
        yield row(f"from the start until {MISSED:,} missed writes are there, s",
                  *in_turns(*rounds), 2, aim=2)


def database() -> Iterator[str]:
    def per_put(cluster: Joined) -> float:
        def total() -> int:
            return written(cluster) - int(cluster.status(1)["journal"]["bytes"])

        before = total()
        count = puts(cluster, CLIENTS, "--seconds", SECONDS)
        return (total() - before) / count

    yield "## Bytes written to the database\n"
    yield from table("now", RELEASE)
    with ExitStack() as stack:
        both = with_release(stack)
        for cluster in both:
            cluster.add_clients(CLIENTS)
        yield row("a `put` of 64 clients, at a backup",
                  *in_turns(*(partial(per_put, cluster) for cluster in both)), 0, aim=0.45)


def processor() -> Iterator[str]:
    def per_write(cluster: Joined, load: Callable[[Joined], int]) -> float:
        def total() -> float:
            return sum(cpu_seconds(cluster.pid(i)) for i in range(4))

        before = total()
        count = load(cluster)
        return 1e6 * (total() - before) / count

    loads: dict[str, Callable[[Joined], int]] = {
        "`put`, 4 clients with 64 outstanding":
            lambda c: puts(c, 4, "-d", 64, "--seconds", SECONDS),
        "transactions of 256 bytes, through the gateway":
            lambda c: transactions(c.endpoint, c.dir, 256),
        "transactions of 4 KB, through the gateway":
            lambda c: transactions(c.endpoint, c.dir, 4096)}
    yield "## Processor time of all replicas\n\nMicroseconds for a write.\n"
    yield from table("now", RELEASE)
    with ExitStack() as stack:
        both = with_release(stack)
        for cluster in both:
            cluster.add_clients(4)
            cluster.start_gateway()
        for name, load in loads.items():
            yield row(name, *in_turns(*(partial(per_write, c, load) for c in both)), 0, aim=0.75)


def kubernetes() -> Iterator[str]:
    def rate(endpoint: str) -> float:
        return transactions(endpoint, ours.dir, 4096) / SECONDS

    yield "## Kubernetes' writes on a disk\n"
    with ExitStack() as stack:
        ours, etcd = start(stack, OUT), Peer(stack, OUT, ETCD, RETAIN)
        ours.start_gateway()
        yield from table("`pbft-etcd`", etcd.name)
        yield row("transactions of 4 KB a second, 64 clients",
                  *in_turns(partial(rate, ours.endpoint), partial(rate, leader_of(etcd))), 0,
                  aim=0.9, higher=True)


def deletion() -> Iterator[str]:
    def wait(endpoint: str) -> float:
        return float(run([generator, endpoint, "deletion", DELETED, 1]).split()[1])

    generator = go_program(HERE.parent / "etcd/load.go")
    yield "## A watcher of a large deletion\n"
    with ExitStack() as stack:
        ours, etcd = start(stack, OUT, retain="1h"), Peer(stack, OUT, ETCD)
        ours.start_gateway()
        yield from table("`pbft-etcd`", etcd.name)
        yield row(f"until the last event of {DELETED:,} keys, ms",
                  *in_turns(partial(wait, ours.endpoint), partial(wait, leader_of(etcd))), 0, aim=4)


def idle() -> Iterator[str]:
    yield "## An idle cluster\n"
    yield from table("now", RELEASE)
    with ExitStack() as stack:
        both = with_release(stack, retain="1h")
        for cluster in both:
            cluster.start_gateway()
            etcdctl(cluster.endpoint, "lease", "grant", 86400)
        time.sleep(IDLE_SECONDS / 10)
        before = list(map(written, both))
        time.sleep(IDLE_SECONDS)
        ours, theirs = ((written(c) - was) / IDLE_SECONDS for c, was in zip(both, before))
        yield row("bytes a second that a backup writes, with one long lease", [ours], [theirs], 0,
                  aim=0.05)


PARTS = restart, catch_up, database, processor, kubernetes, deletion, idle
