#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Measure the userspace replicas of pbftctl init, and compare them with etcd: `make bench-targets`.

usage: targets.py [throughput] [roles] [disk] [curve] [wan]
                  [writers] [restart] [catch_up] [deletion] [idle]

Prints Markdown. Each figure is the median of ROUNDS rounds. Systems that are compared take turns,
except as sustained.py says. WAN_SECONDS is the length of the run over the slow link. storage.py has
the parts of the second line.
"""
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial

import storage
from joined import FIRST_CLIENT, Joined, started
from local import BUILD, ETCD, MEMORY, Failed, Peer, Result, run
from rounds import ROUNDS, TIMED, TIMES, figure, figures, in_turns, row, table
from sustained import on_replicas, puts, rates

OUT = BUILD / "bench"
WAN_SECONDS = int(os.environ.get("WAN_SECONDS", "300"))
ROUND_TRIP_MS, LOSS_PERCENT = 50, 1


def median_ms(result: Result) -> float:
    return float(result["latency_ns"]["p50"]) / 1e6


def throughput() -> Iterator[str]:
    yield "## Throughput with all files in memory\n"
    yield from figures("operations a second")
    for clients, depth, who in (4, 64, "4 clients with 64 outstanding"), (64, 1, "64 clients"):
        yield figure(f"`put`, {who}", rates(on_replicas(MEMORY, puts(clients, depth))))
        with ExitStack() as stack:
            cluster = started(stack, MEMORY, clients)
            # The puts write the keys that are read, and the first reads warm up.
            rounds = [cluster.load(work, clients, *TIMED, "-d", depth)["throughput"]
                      for work in ("put", *["get"] * (ROUNDS + 1))]
        yield figure(f"`get`, {who}", rounds[2:])


def roles() -> Iterator[str]:
    yield "## Roles\n\nOperations a second of 4 clients with 64 outstanding, as above.\n"
    yield from table("with a role", "without")
    with ExitStack() as stack:
        cluster = started(stack, MEMORY, 4)
        cluster.change(*(f"allow bench write {prefix}" for prefix in ("/a/", "/b/", "bench-")))

        def measure(work: str, role: str) -> float:
            cluster.change(*(f"assign {FIRST_CLIENT + i} {role}" for i in range(4)))
            return float(cluster.load(work, 4, *TIMED, "-d", 64)["throughput"])

        for work in "put", "get":
            yield row(f"`{work}`",
                      *in_turns(partial(measure, work, "bench"), partial(measure, work, "all")), 0)


def disk() -> Iterator[str]:
    yield "## On a disk, beside etcd\n"
    with ExitStack() as stack:
        ours, etcd = started(stack, OUT, 64), Peer(stack, OUT, ETCD)

        def compare(name: str, work: str, clients: int) -> str:
            rounds = [[median_ms(result) if clients == 1 else result["throughput"]
                       for result in (ours.load(work, clients, *TIMED),
                                      etcd.load(work, clients, *TIMES))]
                      for _ in range(ROUNDS + 1)][1:]
            return row(name, [r[0] for r in rounds], [r[1] for r in rounds], 2 * (clients == 1))

        yield from table("kpbft", etcd.name)
        yield compare("`put`, one client: median latency, ms", "put", 1)
        yield compare("`get`, one client: median latency, ms", "get", 1)
        yield compare("`get`, 64 clients: operations a second", "get", 64)


def curve() -> Iterator[str]:
    """Plot latency against throughput in latency.svg. Each point is measured with another number of
    clients or of outstanding operations.
    """
    lines: dict[str, list[Result]] = {}
    with ExitStack() as stack:
        ours, etcd = started(stack, OUT, 256), Peer(stack, OUT, ETCD)
        for clients in 1, 4, 16, 64, 256:
            lines.setdefault("kpbft, separate clients", []).append(
                ours.load("put", clients, *TIMED))
            lines.setdefault(etcd.name, []).append(etcd.load("put", clients, *TIMES))
            lines.setdefault("kpbft, up to 64 outstanding for each client", []).append(
                ours.load("put", max(clients // 64, 1), *TIMED, "-d", min(clients, 64)))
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
        cluster = Joined(stack, MEMORY, host="10.8.0.2")
        cluster.options = lambda i: ["--listen=10.8.0.1"]
        cluster.spawn("link", BUILD / "bin/wan-link", "mirror", ROUND_TRIP_MS / 2, LOSS_PERCENT, 1)
        cluster.wait_logged("link", "seed")
        cluster.start_all()
        cluster.add_clients(64)
        result = cluster.load("put", 64, "--warmup", TIMES[0], "--seconds", WAN_SECONDS)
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
