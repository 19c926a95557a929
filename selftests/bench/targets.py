#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Measure userspace replicas, and compare them with etcd: `make bench-targets`.

usage: targets.py [throughput] [roles] [disk] [curve] [wan]
                  [restart] [catch_up] [database] [processor] [kubernetes] [deletion] [idle]

Prints Markdown. Each figure is the median of ROUNDS rounds. Systems that are compared take turns,
except as sustained.py says. WAN_SECONDS is the length of the run over the slow link. storage.py has
the parts of the second line.
"""
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import storage
from local import BUILD, ETCD, MEMORY, Failed, Peer, Replicas, Result, run
from rounds import ROUNDS, TIMES, in_turns, row, table
from sustained import grpc, on_etcd, on_replicas, put_request, puts, rates

OUT = BUILD / "bench"
PLAIN = ["ReadOnly=yes"]
SIZES = ["BatchBytes=65536", "InlineMax=16384", "CheckpointInterval=128"]
INIT = [*PLAIN, *SIZES, "Encrypt=yes", "Mac=hmac(sha256)"]
WAN_SECONDS = int(os.environ.get("WAN_SECONDS", "300"))
ROUND_TRIP_MS, LOSS_PERCENT = 50, 1


def median_ms(result: Result) -> float:
    return float(result["latency_ns"]["p50"]) / 1e6


def start_as_init(stack: ExitStack, parent: Path) -> Replicas:
    cluster = Replicas(stack, parent, INIT)
    return cluster.start(lambda i: [*cluster.store(i), "--service", "mvcc"])


def throughput() -> Iterator[str]:
    yield "## Throughput\n\nOperations a second, with all files in memory.\n"
    yield from table("as from `pbftctl init`", "`kv`, siphash128, not encrypted")
    with ExitStack() as stack:
        ours, plain = start_as_init(stack, MEMORY), Replicas(stack, MEMORY, PLAIN).start()
        for clients, depth, who in (4, 64, "4 clients with 64 outstanding"), (64, 1, "64 clients"):
            def rate(cluster: Replicas, work: str) -> float:
                return float(cluster.load(work, clients, *TIMES, "-d", depth)["throughput"])

            yield row(f"`put`, {who}", rates(on_replicas(MEMORY, puts(clients, depth))),
                      [rate(plain, "put") for _ in range(ROUNDS + 1)][1:], 0)
            rate(ours, "put")       # writes the keys that are read
            yield row(f"`get`, {who}",
                      *in_turns(lambda: rate(ours, "get"), lambda: rate(plain, "get")), 0)


def roles() -> Iterator[str]:
    yield "## Roles\n\nOperations a second of 4 clients with 64 outstanding, as above.\n"
    yield from table("with a role", "without")
    with ExitStack() as stack:
        cluster = Replicas(stack, MEMORY, INIT)
        cluster.add_admin()
        cluster.start(lambda i: [*cluster.store(i), "--service", "mvcc"])
        cluster.change(*(f"allow bench write {prefix}" for prefix in ("/a/", "/b/", "bench-")))

        def measure(work: str, role: str) -> float:
            cluster.change(*(f"assign {client} {role}" for client in range(100, 104)))
            return float(cluster.load(work, 4, *TIMES, "-d", 64)["throughput"])

        for work in "put", "get":
            rounds = [(measure(work, "bench"), measure(work, "all")) for _ in range(ROUNDS + 1)][1:]
            yield row(f"`{work}`", [r[0] for r in rounds], [r[1] for r in rounds], 0)


def disk() -> Iterator[str]:
    yield "## On a disk, beside etcd\n"
    with ExitStack() as stack:
        ours, etcd = start_as_init(stack, OUT), Peer(stack, OUT, ETCD)
        plain = Replicas(stack, OUT, PLAIN).start()

        def compare(name: str, cluster: Replicas, work: str, clients: int) -> str:
            rounds = [[median_ms(result) if clients == 1 else result["throughput"]
                       for result in (cluster.load(work, clients, *TIMES),
                                      etcd.load(work, clients, *TIMES))]
                      for _ in range(ROUNDS + 1)][1:]
            return row(name, [r[0] for r in rounds], [r[1] for r in rounds], 2 * (clients == 1))

        yield from table("as from `pbftctl init`", etcd.name)
        yield compare("`put`, one client: median latency, ms", ours, "put", 1)
        yield row("`put`, 64 clients: operations a second", rates(on_replicas(OUT, puts(64, 1))),
                  rates(on_etcd(OUT, grpc("Put", put_request(100)))), 0)
        yield compare("`get`, one client: median latency, ms", ours, "get", 1)
        yield compare("`get`, 64 clients: operations a second", ours, "get", 64)
        yield compare("`put`, one client, but `kv`, siphash128, not encrypted", plain, "put", 1)


def curve() -> Iterator[str]:
    """Plot latency against throughput in latency.svg. Each point is measured with another number of
    clients or of outstanding operations.
    """
    lines: dict[str, list[Result]] = {}
    with ExitStack() as stack:
        ours, etcd = start_as_init(stack, OUT), Peer(stack, OUT, ETCD)
        for clients in 1, 4, 16, 64, 256:
            lines.setdefault("kpbft, separate clients", []).append(
                ours.load("put", clients, *TIMES))
            lines.setdefault(etcd.name, []).append(etcd.load("put", clients, *TIMES))
            lines.setdefault("kpbft, up to 64 outstanding for each client", []).append(
                ours.load("put", max(clients // 64, 1), *TIMES, "-d", min(clients, 64)))
    script = [f"set terminal svg size 720,440 font 'sans,12' background 'white'\n"
              f"set output '{OUT}/latency.svg'\nset logscale xy\nset grid\nset key top left\n"
              "set xlabel 'puts a second'\nset ylabel 'median latency, ms'\nplot "
              + ", ".join(f"'-' with linespoints linewidth 2 title '{name}'" for name in lines)]
    for results in lines.values():
        script += [*(f"{r['throughput']} {median_ms(r)}" for r in results), "e"]
    subprocess.run(["gnuplot"], input="\n".join(script), text=True, check=True)
    yield ("![Latency against throughput](latency.svg)\n\n"
           "The points are for 1, 4, 16, 64 and 256 outstanding operations.")


def wan() -> Iterator[str]:
    if "IN_NAMESPACE" not in os.environ:
        yield run(["unshare", "-rn", sys.executable, __file__, "wan"], WAN_SECONDS + 600,
                  env={**os.environ, "IN_NAMESPACE": "yes"}).strip()
        return
    run(["ip", "link", "set", "lo", "up"])
    with ExitStack() as stack:
        cluster = Replicas(stack, MEMORY, [*PLAIN, *SIZES], host="10.8.0.2")
        cluster.spawn("link", BUILD / "bin/wan-link", "mirror", ROUND_TRIP_MS / 2, LOSS_PERCENT, 1)
        cluster.wait_logged("link", "seed")
        cluster.start(lambda i: [*cluster.store(i), "--listen", f"10.8.0.1:{cluster.ports[i]}"])
        result = cluster.load("put", 64, TIMES[0], WAN_SECONDS)
    yield (f"## Over a slow link\n\nEach round trip takes {ROUND_TRIP_MS} ms, and {LOSS_PERCENT} "
           f"percent of all datagrams are lost. In {WAN_SECONDS} seconds the `put` of 64 clients\n"
           f"has a median latency of {median_ms(result) / ROUND_TRIP_MS:.2f} round trips, with "
           f"{result['view']} view changes.")


def main() -> None:
    parts = {part.__name__: part for part in (throughput, roles, disk, curve, wan, *storage.PARTS)}
    if not set(sys.argv[1:]) <= set(parts):
        sys.exit(__doc__)
    OUT.mkdir(parents=True, exist_ok=True)
    for name in sys.argv[1:] or parts:
        for line in parts[name]():
            print(line, flush=True)
        print()


if __name__ == "__main__":
    try:
        main()
    except Failed as failure:
        sys.exit(str(failure))
