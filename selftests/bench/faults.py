#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""Measure what one faulty replica or client costs, and print the tables of the page of faults.

Documentation/performance/method.md describes the method.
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
from pathlib import Path

sys.dont_write_bytecode = True

import grpc                                                             # noqa: E402
from faulty_cluster import (BIN, CLIENTS, FAULTY_CLIENT, PBFTD, Cluster, Served,    # noqa: E402
                            assign_role, set_share)
from faulty_tables import Row, Table, figure, tables, update_page       # noqa: E402
from faulty_tenant import LOADS, Tenants, Waits, on_etcd, on_replicas   # noqa: E402
from joined import Joined                                               # noqa: E402
from local import BUILD, HERE, MEMORY, Failed, run, stop                # noqa: E402

PATIENCE = 8    # after so many times Timeout, a slow primary counts as not replaced
MOST_WAIT = 0.6     # the target for the longest wait beside a fault, in Timeout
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
EXPENSIVE = {
    "reads": "expensive reads", "scans": "expensive ordered reads", "writes": "expensive writes",
    "results": "huge results", "flood": "a flood of puts",
}
SPOILED = {
    "malformed": "malformed requests", "partial": "large requests to some replicas",
    "macs-backups": "requests that are authentic only at some replicas",
    "macs-primary": "requests that are authentic only at the primary",
}
# The groups of pbft-sim-keys, and their targets.
SIMULATED = {"healthy": "95 % (90 with one thread); 0",
             "starved": "as stated", "hostile": "as stated"}

Options = argparse.Namespace


def percent(share: float) -> str:
    return figure(100 * share)


def waits(served: "Served | Waits") -> str:
    return f"{figure(1000 * served.median)} / {figure(1000 * served.longest)}"


def beside_slow(cluster: Cluster, slow: int, seconds: float, healthy: float) -> tuple[float, float]:
    """Return the throughput beside the slow replica, over that of the @healthy cluster, and over
    that after the replica has been killed.
    """
    beside = cluster.throughput(seconds)
    if not cluster.injectors[slow].delayed:
        raise Failed("the fault has had no effect")
    cluster.kill(slow)
    return beside / healthy, beside / cluster.throughput(seconds, reference=True)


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
    left = beside_slow(cluster, slow, options.seconds, healthy)
    yield Row(Table.SLOW, [f"primary: {SLOW[kind][0]}",
                           figure(1000 * took * cluster.timeout) if replaced else "not replaced",
                           *map(percent, left)],
              {"time": took <= 1.5, "throughput": left[1] >= 0.9})


def slow_backup(kind: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster = Cluster(stack)
    healthy = cluster.throughput(options.seconds, reference=True)
    slow = (cluster.status(1)["primary"] + 3) % 4
    cluster.injectors[slow].delay(**SLOW[kind][1])
    left = beside_slow(cluster, slow, options.seconds, healthy)
    yield Row(Table.SLOW, [f"backup: {SLOW[kind][0]}", "", *map(percent, left)],
              {"throughput": left[1] >= 0.9})


def greedy_backup(stack: ExitStack, options: Options) -> Iterator[Row]:
    """The backup's part is the time that it adds to that of the busiest correct daemon."""
    cluster, seconds = Cluster(stack, daemons=[PBFTD] * 3 + [BIN / "faulty-backup"]), 5.0
    run(cluster.client(0, "-w", "put", "--depth", 64, "--sequential", "--key-space", 10000,
                       "--value-size", 1000, "--warmup", 0, "--ops", 10000))
    # A snapshot with these keys exists once the cluster has passed a checkpoint.
    run(cluster.client(0, "-w", "put", "--warmup", 0, "--ops", 1000))
    view, light = cluster.view(), cluster.client(0, "-w", "put", "--depth", 64, "--rate", 100)

    def measure() -> tuple[float, Served]:
        began, before = time.monotonic(), cluster.processor_seconds()
        served = cluster.measure(light, seconds)
        used = [b - a for a, b in zip(before, cluster.processor_seconds())]
        return max(used[:3]) / (time.monotonic() - began), served

    def row(text: str, used: float, served: Served, most: float) -> Row:
        views = cluster.view() - view
        return Row(Table.GREEDY, [text, percent(used - normal), waits(served), views],
                   {"time": used - normal <= most, "view changes": not views,
                    "longest wait": served.longest <= MOST_WAIT * cluster.timeout})

    normal, served = measure()
    yield row("nothing", normal, served, 0)
    cluster.start_faulty_backup()
    yield row(f"state, in the first {seconds:g} s", *measure(), 1)
    load = cluster.start_load("--rate", 100)
    time.sleep(max(0, options.greedy_seconds - seconds))
    stop(load)
    yield row(f"state, after {options.greedy_seconds:g} s", *measure(), 0.125)


def adaptive(stack: ExitStack, options: Options) -> Iterator[Row]:
    for line in run([BUILD / "bin/pbft-sim-drag", "--adaptive"]).splitlines():
        hop_us, outstanding, kept, mean, normal = map(float, line.split())
        least = 10 if hop_us < 1000 else 25 if outstanding > 1 else 30
        yield Row(Table.ADAPTIVE, [f"{hop_us / 1000:g}", f"{outstanding:g}",
                                   *map(figure, (kept, mean, normal))],
                  {"throughput": kept >= least, "mean wait": mean <= 4 * normal + 4})


def beside_client(cluster: Cluster, seconds: float, *fault: str) -> tuple[Served, int]:
    """Return what another key gets beside faulty-client, and the most memory of a replica."""
    cluster.start_faulty_client(*fault)
    served, memory = cluster.puts(seconds, one_key=True), cluster.memory()
    cluster.stop_faulty_client()
    return served, memory


def expensive(kind: str, service: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster, seconds = Cluster(stack, service), 2 * options.seconds
    assign_role(cluster, FAULTY_CLIENT, "*")
    normal, view = cluster.puts(options.seconds, one_key=True, reference=True), cluster.view()
    cluster.start_faulty_client(kind)
    beside, memory = cluster.puts(seconds, one_key=True), cluster.memory()
    # As an operator would, set the share during the fault.
    set_share(cluster)
    limited = cluster.puts(seconds, one_key=True)
    cluster.stop_faulty_client()
    views, left = cluster.view() - view, limited.rate / normal.rate
    yield Row(Table.EXPENSIVE,
              [EXPENSIVE[kind] + (f", `{service}`" if service != "mvcc" else ""), waits(beside),
               waits(limited), percent(beside.rate / normal.rate), percent(left), views,
               round(memory / MIB)],
              {"longest wait": beside.longest <= MOST_WAIT * cluster.timeout,
               "longest wait with a share": limited.longest <= MOST_WAIT * cluster.timeout,
               "throughput with a share": left >= 0.25, "view changes": not views,
               "memory": memory <= CLIENT_MEMORY})


def spoiled(kind: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster, seconds = Cluster(stack), 2 * options.seconds
    normal, view = cluster.puts(options.seconds, one_key=True, reference=True), cluster.view()
    control, _ = beside_client(cluster, seconds, "--harmless", kind)
    # Wrong MACs can stall a view, but are then noticed for at least a minute.
    seconds, most_wait, most_views = \
        (options.mac_seconds, 2.5, 1) if kind == "macs-primary" else (seconds, MOST_WAIT, 0)
    beside, memory = beside_client(cluster, seconds, kind)
    views = cluster.view() - view
    yield Row(Table.SPOILED,
              [SPOILED[kind], waits(beside), waits(control), percent(beside.rate / normal.rate),
               percent(control.rate / normal.rate), views, round(memory / MIB)],
              {"longest wait": beside.longest <= most_wait * cluster.timeout,
               "view changes": views <= most_views, "memory": memory <= CLIENT_MEMORY})


def tenants(stack: ExitStack, options: Options) -> Iterator[Row]:
    def column(system: Tenants) -> list[Waits]:
        return [system.measure(load, 2 * options.seconds) for load in (None, *LOADS)]

    with ExitStack() as etcd_stack:
        etcd = column(on_etcd(etcd_stack))
    cluster = Joined(stack, MEMORY)
    replicas = on_replicas(cluster)
    free = column(replicas)
    set_share(cluster)
    limited = column(replicas)
    for text, *cells in zip(["nothing", *(load.text for load in LOADS)], etcd, free, limited):
        ratio = cells[-1].median / limited[0].median
        yield Row(Table.TENANTS,
                  [text, *(waits(cell) + ("" if cell.kept_lease else ", lease lost")
                           for cell in cells), figure(ratio)],
                  {"median": ratio <= 2, "lease": cells[-1].kept_lease})


def other(case: str, measured: str, target: str, met: bool) -> Row:
    return Row(Table.OTHER, [case, measured], {target: met})


def simulated(group: str, stack: ExitStack, options: Options) -> Iterator[Row]:
    """Each case of pbft-sim-keys checks its own target."""
    done = subprocess.run([BUILD / "bin/pbft-sim-keys", f"{group}:"], capture_output=True,
                          text=True, check=False)
    results = re.findall(r"^(not )?ok \d+ - (.*?): (.*)", done.stdout, re.M)
    if not results or "Bail out" in done.stdout:
        raise Failed(f"pbft-sim-keys has failed: {done.stdout[-500:]}")
    for failed, name, measured in results:
        yield other(f"simulated: {name}", measured, SIMULATED[group], not failed)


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
    yield other(f"no fault, a key busy with `{workload}` beside a trickle, flushes of 60 ms",
                f"{percent(share)} % of its speed alone; {views} view changes", "95 %; 0",
                share >= 0.95 and not views)


def upgrade(stack: ExitStack, options: Options) -> Iterator[Row]:
    release, commit = run([HERE.parent / "released/lookup", "previous"]).split()
    tree = BUILD / f"bench/release-{commit}"
    run(["env", f"RELEASE={commit}", HERE.parents[1] / "scripts/build-release", tree,
         "build/bin/pbftd"])
    cluster = Cluster(stack, daemons=[tree / "build/bin/pbftd", PBFTD] * 2)
    seconds = 10 * options.seconds
    view = cluster.view()
    cluster.start_faulty_client("writes")
    cluster.puts(seconds, one_key=True)
    views = cluster.view() - view
    yield other(f"{EXPENSIVE['writes']}, with two replicas of {release}",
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
    yield other("no fault" + (", beside two busy processes" if busy else ""),
                f"{views} view changes in {options.calm_seconds:g} s", f"{most} in 600 s",
                views <= most)


def idle(stack: ExitStack, options: Options) -> Iterator[Row]:
    cluster, seconds = Cluster(stack), 4 * options.seconds
    time.sleep(1)
    before = cluster.processor_seconds()
    time.sleep(seconds)
    share = max(b - a for a, b in zip(before, cluster.processor_seconds())) / seconds
    yield other("no fault, without clients", f"{100 * share:.2f} % of a processor in {seconds:g} s",
                "1 %", share < 0.01)


ROWS: dict[str, Callable[[ExitStack, Options], Iterator[Row]]] = {
    **{f"primary-{kind}": partial(slow_primary, kind) for kind in SLOW},
    **{f"backup-{kind}": partial(slow_backup, kind) for kind in ("disk", "processor")},
    "backup-greedy": greedy_backup, "adaptive": adaptive, "tenants": tenants,
    **{f"key-{kind}": partial(expensive, kind, "mvcc") for kind in EXPENSIVE},
    **{f"key-{kind}": partial(spoiled, kind) for kind in SPOILED},
    **{f"key-{kind}-{service}": partial(expensive, kind, service)
       for service in ("kv", "redis") for kind in ("reads", "writes")},
    "key-upgrade": upgrade,
    **{f"sim-{group}": partial(simulated, group) for group in SIMULATED},
    **{f"trickle-{workload}": partial(trickle, workload) for workload in ("put", "get")},
    "calm-busy": partial(no_fault, 2), "calm-alone": partial(no_fault, 0), "idle": idle,
}
# The other rows take minutes: they simulate, which is the same on any machine, or build a release.
MEASURED = [name for name in ROWS if not re.fullmatch("adaptive|sim-.*|key-upgrade", name)]


def duration(text: str) -> float:
    if not 0 < float(text) <= 36000:
        raise argparse.ArgumentTypeError("must be more than 0 and at most 36000 seconds")
    return float(text)


def parse_arguments() -> Options:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", default=MEASURED,
                        help="names or patterns of rows (all but adaptive, sim-* and "
                             f"key-upgrade): {', '.join(ROWS)}")
    for name, default, what in (("seconds", 1, "each measurement of throughput"),
                                ("mac-seconds", 10, "the row key-macs-primary"),
                                ("greedy-seconds", 20, "the fault in the row backup-greedy"),
                                ("calm-seconds", 5, "the rows calm-*")):
        parser.add_argument(f"--{name}", type=duration, default=default, metavar="S",
                            help=f"the length of {what} ({default})")
    parser.add_argument("--page", type=Path, metavar="FILE",
                        help="also replace the tables in this page")
    options = parser.parse_args()
    if options.page and options.rows not in (MEASURED, ["adaptive"]):
        parser.error("--page replaces whole tables, so name no row, or only adaptive")
    if options.page and not options.page.is_file():
        parser.error(f"there is no page {options.page}")
    for pattern in options.rows:
        if not any(fnmatch(name, pattern) for name in ROWS):
            parser.error(f"there is no row {pattern}")
    return options


def main() -> int:
    options, failed = parse_arguments(), False
    signal.signal(signal.SIGTERM, signal.default_int_handler)   # so that the cluster is removed
    rows: list[Row] = []
    began = time.monotonic()
    for name, measure in ROWS.items():
        if not any(fnmatch(name, pattern) for pattern in options.rows):
            continue
        try:
            with ExitStack() as stack:
                for row in measure(stack, options):
                    rows.append(row)
                    print(f"{time.monotonic() - began:3.0f} s {name}: {row}{row.missed()}", end="",
                          file=sys.stderr)
        except (Failed, grpc.RpcError) as error:
            print(f"{name} was not measured: {error}", file=sys.stderr)
            failed = True
    print(*tables(rows).values(), sep="\n", end="")
    if options.page and failed:
        print(f"{options.page} is unchanged, because rows are missing", file=sys.stderr)
    elif options.page:
        update_page(options.page, tables(rows))
    return int(failed)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failed as failure:
        sys.exit(str(failure))
