#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Measure what one faulty replica or client costs, and print one table with the targets.

Documentation/internals/benchmarks.md describes the method.
"""
import argparse
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from fnmatch import fnmatch
from functools import partial
from typing import NamedTuple

sys.dont_write_bytecode = True

from faulty_cluster import CLIENTS, Cluster     # noqa: E402
from local import BUILD, Failed, run, stop      # noqa: E402
from storage import RELEASE, versions           # noqa: E402

PATIENCE = 8    # after so many times Timeout, a slow primary counts as not replaced
MIB = 1 << 20
CLIENT_MEMORY = 128 * MIB       # the core's part of pbft_config_client_memory()

# The descriptions of slow replicas, and their fields of selftests/torture/inject.h.
SLOW = {
    "disk": ("flushes take 300 ms", {"flush_ms": 300}),
    "processor": ("100 times slower", {"slowdown": 100}),
    "proposals": ("proposes 100 ms late", {"proposal_ms": 100}),
    "intake": ("takes up requests later and later", {"intake_ms": 6000, "intake_grows": 1}),
    "neglect": ("delays one client by 300 ms", {"intake_ms": 300, "intake_client": CLIENTS[0]}),
}
# The descriptions of the faults of faulty-client.
HOSTILE = {
    "reads": "expensive READs", "scans": "expensive ordered reads", "writes": "expensive writes",
    "results": "huge results", "flood": "a flood of puts", "malformed": "malformed requests",
    "partial": "large requests to some replicas", "macs-backups": "MACs right at some backups",
    "macs-primary": "MACs right only at the primary",
}
# The groups of pbft-sim-keys, and their targets.
SIMULATED = {"healthy": "95 % (90 with one thread); 0",
             "starved": "as stated", "hostile": "as stated"}

Options = argparse.Namespace


class Row(NamedTuple):
    fault: str
    measured: str
    target: str
    met: bool


def percent(share: float) -> str:
    return f"{100 * share:.{0 if share >= 0.1 else 1}f} %"


def share_of_one_down(cluster: Cluster, slow: int, seconds: float,
                      healthy: float) -> tuple[float, str]:
    """Return the throughput beside the slow replica, over that after it has been killed. The text
    also compares it with the @healthy cluster's.
    """
    beside = cluster.throughput(seconds)
    if not cluster.injectors[slow].delayed:
        raise Failed("the fault has had no effect")
    cluster.kill(slow)
    share = beside / cluster.throughput(seconds, reference=True)
    return share, f"{percent(share)} ({percent(beside / healthy)} of four healthy)"


def slow_primary(kind: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster = Cluster(stack)
    healthy = cluster.throughput(options.seconds, reference=True)
    load = cluster.start_load()
    time.sleep(1)
    slow = cluster.status(1)["primary"]
    cluster.injectors[slow].delay(**SLOW[kind][1])
    began, took, replaced = time.monotonic(), 0.0, False
    while not replaced and took < PATIENCE:
        time.sleep(0.03)
        status = cluster.status((slow + 2) % 4)
        replaced = status["primary"] != slow and not status["pending"]
        took = (time.monotonic() - began) / cluster.timeout
    stop(load)
    share, text = share_of_one_down(cluster, slow, options.seconds, healthy)
    yield Row(f"primary: {SLOW[kind][0]}",
              f"{'' if replaced else 'not '}replaced in {took:.2f} `Timeout`; {text}",
              "1.5; 90 %", took <= 1.5 and share >= 0.9)


def slow_backup(kind: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster = Cluster(stack)
    healthy = cluster.throughput(options.seconds, reference=True)
    slow = (cluster.status(1)["primary"] + 3) % 4
    cluster.injectors[slow].delay(**SLOW[kind][1])
    share, text = share_of_one_down(cluster, slow, options.seconds, healthy)
    yield Row(f"backup: {SLOW[kind][0]}", text, "90 %", share >= 0.9)


def adaptive(stack: ExitStack, options: Options) -> Iterator[Row]:
    for line in run([BUILD / "bin/pbft-sim-drag", "--adaptive"]).splitlines():
        hop_us, outstanding, kept, mean, normal = map(float, line.split())
        least = 10 if hop_us < 1000 else 25 if outstanding > 1 else 30
        most = 4 * normal + 4
        yield Row(f"adaptive primary, simulated: {hop_us / 1000:g} ms a hop, {outstanding:g} "
                  "outstanding", f"{percent(kept / 100)}; mean latency {mean:.1f} ms",
                  f"{least} %; {most:.1f} ms", kept >= least and mean <= most)


def hostile(kind: str, service: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    seconds = options.mac_seconds if kind == "macs-primary" else 2 * options.seconds
    cluster = Cluster(stack, service)
    normal = cluster.puts(options.seconds, one_key=True, reference=True)
    view = cluster.view()
    client = cluster.start_faulty_client(kind, seconds + 600)
    beside = cluster.puts(seconds, one_key=True)
    if client.poll() is not None:
        raise Failed("the faulty client has ended early")
    memory = cluster.memory()
    views = cluster.view() - view
    wait = beside.longest / cluster.timeout
    # Wrong MACs can stall a view, but are then noticed for at least a minute.
    most_wait, most_views = (2.5, 1) if kind == "macs-primary" else (0.6, 0)
    yield Row(f"hostile key: {HOSTILE[kind]}" + (f", `{service}`" if service != "mvcc" else ""),
              f"waits {wait:.2f} `Timeout`; {views} view changes in {seconds:g} s; "
              f"{percent(beside.rate / normal.rate)}; {memory / MIB:.0f} MiB",
              f"{most_wait}; {most_views}; {CLIENT_MEMORY // MIB} MiB",
              wait <= most_wait and views <= most_views and memory <= CLIENT_MEMORY)


def simulated(group: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    """Each case of pbft-sim-keys checks its own target."""
    done = subprocess.run([BUILD / "bin/pbft-sim-keys", f"{group}:"], capture_output=True,
                          text=True, check=False)
    results = re.findall(r"^(not )?ok \d+ - (.*?): (.*)", done.stdout, re.M)
    if not results or "Bail out" in done.stdout:
        raise Failed(f"pbft-sim-keys has failed: {done.stdout[-500:]}")
    for failed, name, measured in results:
        yield Row(f"simulated: {name}", measured, SIMULATED[group], not failed)


def trickle(workload: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    """Compare a busy key beside a light one with the same key alone, before and afterwards."""
    # The database's own flushes slow the puts down every few seconds.
    cluster, seconds = Cluster(stack), (16 if workload == "put" else 2) * options.seconds
    for injector in cluster.injectors:
        injector.delay(flush_ms=60)
    busy = cluster.client(0, "-w", workload, "--depth", 32, "--value-size", 16000)
    alone = cluster.measure(busy, seconds, must_work=True).rate
    view = cluster.view()
    cluster.spawn("light", *cluster.client(1, "-w", "put", "--rate", 10, "--depth", 4, "--seconds",
                                           36000))
    beside = cluster.measure(busy, seconds, must_work=True).rate
    stop(cluster.processes["light"])
    share = 2 * beside / (alone + cluster.measure(busy, seconds, must_work=True).rate)
    views = cluster.view() - view
    yield Row(f"none: a key busy with `{workload}` beside a trickle, flushes of 60 ms",
              f"{percent(share)} of its speed alone; {views} view changes", "95 %; 0",
              share >= 0.95 and not views)


def upgrade(stack: ExitStack, options: Options) -> Iterator[Row]:
    new, old = versions()
    cluster, seconds = Cluster(stack, daemons=[old, new, old, new]), 10 * options.seconds
    view = cluster.view()
    cluster.start_faulty_client("writes", seconds + 600)
    cluster.puts(seconds, one_key=True)
    views = cluster.view() - view
    yield Row(f"hostile key: {HOSTILE['writes']}, two replicas of {RELEASE}",
              f"{views} view changes in {seconds:g} s", "2", views <= 2)


def no_fault(busy: int, stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster = Cluster(stack)
    view = cluster.view()
    for i in range(busy):
        cluster.spawn(f"busy-{i}", "sh", "-c", "while :; do :; done")
    for pace in ("--rate", 100), ():
        load = cluster.start_load(*pace)
        time.sleep(options.calm_seconds / 2)
        if load.poll() is not None:
            raise Failed("the load has ended early")
        stop(load)
    views, most = cluster.view() - view, 4 if busy else 0
    yield Row("none, " + ("beside two busy processes" if busy else "on an idle machine"),
              f"{views} view changes in {options.calm_seconds:g} s", f"{most} in 600 s",
              views <= most)


def idle(stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster, seconds = Cluster(stack), 2 * options.seconds
    time.sleep(1)
    before = cluster.processor_seconds()
    time.sleep(seconds)
    share = max(b - a for a, b in zip(before, cluster.processor_seconds())) / seconds
    yield Row("none, without clients", f"{100 * share:.2f} % of a processor in {seconds:g} s",
              "1 %", share < 0.01)


ROWS: dict[str, Callable[[ExitStack, Options], Iterator[Row]]] = {
    **{f"primary-{kind}": partial(slow_primary, kind) for kind in SLOW},
    **{f"backup-{kind}": partial(slow_backup, kind) for kind in ("disk", "processor")},
    "adaptive": adaptive,
    **{f"key-{kind}": partial(hostile, kind, "mvcc") for kind in HOSTILE},
    **{f"key-{kind}-{service}": partial(hostile, kind, service)
       for service in ("kv", "redis") for kind in ("reads", "writes")},
    "key-upgrade": upgrade,
    **{f"sim-{group}": partial(simulated, group) for group in SIMULATED},
    **{f"trickle-{workload}": partial(trickle, workload) for workload in ("put", "get")},
    "calm-busy": partial(no_fault, 2), "calm-alone": partial(no_fault, 0), "idle": idle,
}


def duration(text: str) -> float:
    if not 0 < float(text) <= 36000:
        raise argparse.ArgumentTypeError("must be more than 0 and at most 36000 seconds")
    return float(text)


def parse_arguments() -> Options:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", default=["*"],
                        help=f"names or patterns of rows (all): {', '.join(ROWS)}")
    for name, default, what in (("seconds", 2, "each measurement of throughput"),
                                ("mac-seconds", 15, "the row key-macs-primary"),
                                ("calm-seconds", 10, "the rows calm-*")):
        parser.add_argument(f"--{name}", type=duration, default=default, metavar="S",
                            help=f"the length of {what} ({default})")
    options = parser.parse_args()
    for pattern in options.rows:
        if not any(fnmatch(name, pattern) for name in ROWS):
            parser.error(f"there is no row {pattern}")
    return options


def main() -> int:
    options, failed = parse_arguments(), False
    signal.signal(signal.SIGTERM, signal.default_int_handler)   # so that the cluster is removed
    print("| fault | measured | target | met |\n|---|---|---|---|", flush=True)
    for name, measure in ROWS.items():
        if not any(fnmatch(name, pattern) for pattern in options.rows):
            continue
        try:
            with ExitStack() as stack:
                for row in measure(stack, options):
                    print(f"| {row.fault} | {row.measured} | {row.target} | "
                          f"{'yes' if row.met else '**no**'} |", flush=True)
        except Failed as error:
            print(f"| {name} | not measured | | **no** |", flush=True)
            print(f"{name}: {error}", file=sys.stderr)
            failed = True
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
