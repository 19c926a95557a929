#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Count the instructions of an operation at each machine, and along its critical path.

Each cluster has the settings and the service of pbftctl init, and runs in an emulated VM of its
own. Documentation/performance/method.md describes the method.
"""
import argparse
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, NamedTuple, Optional, TypeVar

from benchlib import report, vm
from local import BUILD, Failed

CLIENT = 16     # the meter's number for the clients' machine
INIT = "ReadOnly=yes BatchBytes=65536 InlineMax=16384"
KINDS = "kernel", "userspace"
T = TypeVar("T")


class Load(NamedTuple):
    name: str
    title: str
    clients: int
    operations: int
    options: str
    replicas: int = 4
    ext4: bool = False  # the journals are not in tmpfs, where a flush does nothing

    @property
    def shares_messages(self) -> bool:
        return "--depth" in self.options

    @property
    def alone(self) -> bool:
        """One operation runs at a time, so that it has a critical path."""
        return self.clients == 1 and not self.shares_messages


# The loads run in this order on one cluster of each size, whose 1000 keys exist. The path of a
# write drifts for dozens of operations at a time, so it needs more of them than that of a read.
# After 256 reads a client asks only a quorum, which would change what is measured.
# machines.sh knows the loads "watched", "bursts" and "shared" by their names.
LOADS = [
    Load("put", "`put`", 1, 768, "-w put --sequential"),
    Load("ext4", "`put`, with a flush in ext4", 1, 768, "-w put --sequential", ext4=True),
    Load("logged", "`put --logged`", 1, 512, "-w put --sequential --logged"),
    Load("get", "`get`, repeated", 1, 240, "-w get --key-space 1"),
    Load("miss", "`get` of a new key", 1, 240, "-w get --key-space 1000000000"),
    Load("etcd-put", "etcd `Put`", 1, 512, "-w put --sequential --mvcc"),
    Load("range", "etcd `Range`, repeated", 1, 240, "-w get --mvcc --key-space 1"),
    Load("range-miss", "etcd `Range` of a new key", 1, 240, "-w get --mvcc --key-space 1000000000"),
    Load("watched", "`put` beside a watch of its key", 1, 768, "-w put --sequential"),
    Load("mix", "9 `Range`, 1 `Put`, 16 keys", 1, 400,
         "-w mix --mvcc --read-percent 90 --key-space 16"),
    Load("gateway", "9 `Range`, 1 `Put`, 16 keys, a gateway with 64 requests", 1, 4000,
         "-w mix --mvcc --read-percent 90 --key-space 16 --depth 64"),
    Load("ranges", "`Range` of a new key, a gateway with 64 requests", 1, 4000,
         "-w get --mvcc --key-space 1000000000 --depth 64"),
    Load("puts", "`put`, 64 clients", 64, 5000, "-w put"),
    Load("bursts", "`put`, 64 clients, in bursts", 64, 5000, "-w put"),
    Load("shared", "`put`, 64 clients, daemons that wait for a processor", 64, 5000, "-w put"),
    Load("large", "`put`, ten replicas, 32 clients", 32, 2000, "-w put", 10),
]
# The hops of the loads whose paths check() knows. Only the middle half of the operations counts, so
# it lets an eighth be irregular, such as those beside a checkpoint.
HOPS = {"put": 4, "ext4": 4, "etcd-put": 4, "get": 2, "miss": 2, "range": 2, "range-miss": 2}
FLUSHES = "flushes"     # the name of the one row that is timed
ROLES = "roles"         # the name of the rows that run without and with a role
ROLE_LOADS = [Load(name, title, 1, 4000, f"{options} --key-space 16 --depth 64")
              for name, title, options in (("put", "`put`", "-w put"), ("get", "`get`", "-w get"),
                                           ("etcd-put", "etcd `Put`", "-w put --mvcc"),
                                           ("range", "etcd `Range`", "-w get --mvcc"))]


class Result(NamedTuple):
    """Instructions are in thousands for one operation."""
    path: float         # of the replicas, in the middle half of a lone client's operations
    hops: int
    primary: float      # without the checkpoint thread
    backup: float
    thread: float       # a backup's checkpoint thread
    busiest: float      # the primary's softirqs, its work items or its daemon's event loop
    client: float
    wakeups: float      # at a backup
    batch: float        # requests in a batch
    misses: Optional[float]     # the share of READs that a kernel backup's cache has not answered


def result_of(meter: dict[str, Any], load: Load, reads: int, cached: int) -> Result:
    count, replicas = load.operations, load.replicas
    each = [[number / count / 1000 for number in machine] for machine in meter["machines"]]
    backup = [sum(column) / (replicas - 1) for column in zip(*each[1:replicas])]
    # The middle half of a mixed load would have none of its writes and none of its cache misses.
    path = meter["mean" if "-w mix" in load.options else "path"]
    return Result(path / 1000, meter["hops"], sum(each[0][:3]), sum(backup[:3]),
                  backup[3], max(each[0][:3]), sum(each[CLIENT][:4]), backup[4] * 1000,
                  count / meter["batches"] if meter["batches"] else 0,
                  1 - cached / reads if reads else None)


def run(kernel: bool, options: str, replicas: int, *settings: str) -> list[str]:
    """Boot a cluster whose daemons get @options. Return the lines that machines.sh prints."""
    name = "j0" if kernel else "w0"
    boot: Any = vm.Guest.boot
    text: str = boot("machines", [f"N={replicas}", f"CLUSTERS={name}", f"ENCRYPTED={name}",
                                  f"SET={INIT} CheckpointInterval=128", "CLIENTS=100-163",
                                  f"DAEMON_OPTIONS=--service mvcc {options}", *settings],
                     True, 1, vm.LIMIT)
    return text.splitlines()


def check(meter: dict[str, Any], load: Load) -> None:
    """Refuse a measurement in which the meter has not seen what the protocol must do."""
    count = meter["operations"]
    if not count or (count != load.operations and not load.shares_messages) or (
            load.alone and not meter["path"]):
        fault = "has not seen all operations"
    elif load.name not in HOPS:
        return
    elif meter["hops"] != HOPS[load.name]:
        fault = f"has not found {HOPS[load.name]} hops in the path"
    elif meter["replies"] < (count - count // 8) * load.replicas:
        fault = "has lost replies"
    elif meter["surplus"] > count // 8:
        fault = "has counted surplus votes in the path"
    else:
        return
    raise Failed(f"the meter {fault} of {load.name}: {json.dumps(meter)}")


def count(kernel: bool, loads: list[Load], options: str, *settings: str) -> dict[str, Result]:
    """Run the loads, which all have the same replicas and journals, on one cluster."""
    rows = [f"{x.name}:{x.clients}:{x.operations}:{x.options.replace(' ', ',')}" for x in loads]
    lines = run(kernel, options, loads[0].replicas, f"ROWS={' '.join(rows)}",
                "EXT4_JOURNALS=" + "1" * loads[0].ext4, *settings)
    fields = [line.split() for line in lines if line.startswith("BENCH machines ")]
    results = {}
    for load, (_, _, _, _, *counts, answer) in zip(loads, fields, strict=True):
        meter = json.loads(answer)
        check(meter, load)
        reads, cached, reads_after, cached_after = map(int, counts)
        results[load.name] = result_of(meter, load, reads_after - reads, cached_after - cached)
    return results


def time_reads(kernel: bool, options: str) -> list[float]:
    """Return the median get in ms of the guest's time: without writers, and beside them."""
    # A short window needs only a small device, whose emulation would otherwise take minutes.
    lines = run(kernel, options, 4, "ROWS=", "SLOW_JOURNALS=1", "FLUSH_MS=4",
                f"SET={INIT} Window=32 CheckpointInterval=16")
    return [json.loads(line.split(" ", 2)[2])["latency_ns"]["p50"] / 1e6
            for line in lines if line.startswith("BENCH reads ")]


def both_kinds(measure: Callable[[bool], T]) -> tuple[T, T]:
    """Measure kernel and userspace replicas. The host's load changes neither result."""
    find_emulator: Any = vm.emulator
    find_emulator()
    with ThreadPoolExecutor(min(2, os.cpu_count() or 1)) as pool:
        kernel, user = pool.map(measure, (True, False))
    return kernel, user


def compare(loads: list[Load], options: str = "") -> tuple[dict[str, Result], dict[str, Result]]:
    def measure(kernel: bool) -> dict[str, Result]:
        results = {}
        for cluster in sorted({(x.replicas, x.ext4) for x in loads}):
            results.update(count(kernel, [x for x in loads if (x.replicas, x.ext4) == cluster],
                                 options))
        return results

    return both_kinds(measure)


def table(head: list[str], rows: list[list[str]]) -> list[str]:
    markdown: Callable[..., list[str]] = report.table
    return markdown(head, rows) if rows else []


def page(loads: list[Load], kernel: dict[str, Result], user: dict[str, Result],
         reads: Optional[tuple[list[float], list[float]]]) -> list[str]:
    """Return the tables of machines.md, and then those of benchmarks.md."""
    def cells(load: Load, field: str, digits: int) -> list[str]:
        return [f"{getattr(x[load.name], field):.{digits}f}" for x in (kernel, user)]

    def compared(load: Load, field: str) -> list[str]:
        ours, theirs = (getattr(x[load.name], field) for x in (kernel, user))
        return [*cells(load, field, 1), f"{ours / theirs:.2f}"]

    def by_kind(wanted: Callable[[Load], bool], **forms: str) -> list[list[str]]:
        def cell(value: Optional[float], form: str) -> str:
            return "" if value is None else format(value, form)

        return [[x.title if results is kernel else "", kind,
                 *(cell(getattr(results[x.name], field), form) for field, form in forms.items())]
                for x in loads if wanted(x) for kind, results in zip(KINDS, (kernel, user))]

    return [
        *table(["operation", *KINDS, "kernel divided by userspace"],
               [[x.title, *compared(x, "path")] for x in loads if x.alone]),
        *table(["operation", *(f"{who}, {kind}" for who in ("primary", "other replica")
                               for kind in KINDS)],
               [[x.title, *cells(x, "primary", 0), *cells(x, "backup", 0)]
                for x in loads if x.alone]),
        *table(["load", *(title for who in ("primary", "other replica")
                          for title in (*(f"{who}, {kind}" for kind in KINDS), "ratio"))],
               [[x.title, *compared(x, "primary"), *compared(x, "backup")]
                for x in loads if x.clients > 1]),
        *table(["one client", "replicas", "checkpoints, 1000 instructions",
                "client, 1000 instructions", "wake-ups", "misses"],
               by_kind(lambda x: x.alone, thread=".0f", client=".0f", wakeups=".1f", misses=".0%")),
        *table(["many clients", "replicas", "busiest thread, 1000 instructions", "batch"],
               by_kind(lambda x: x.clients > 1, busiest=".0f", batch=".0f")),
        *table(["one busy client", "replicas", "primary", "backup", "client", "misses"],
               by_kind(lambda x: x.shares_messages, primary=".1f", backup=".1f", client=".1f",
                       misses=".0%")),
        *table(["flushes of 4 to 8 ms", "median `get` alone, ms", "beside two writers, ms",
                "ratio"],
               [[kind, f"{idle:.2f}", f"{busy:.2f}", f"{busy / idle:.2f}"]
                for kind, (idle, busy) in zip(KINDS, reads or ())])]


def roles(options: str) -> list[str]:
    """Compare a busy client without a role to one with a role. Throughput is inverse to work."""
    loads = [x._replace(name=kind + x.name) for x in ROLE_LOADS for kind in ("", "role-")]
    both = both_kinds(lambda kernel: count(kernel, loads, options, "ROLES=1"))
    rows = []
    for load in ROLE_LOADS:
        free, bound = ([(x[name].primary + 3 * x[name].backup) / 4 for x in both]
                       for name in (load.name, "role-" + load.name))
        rows += [[title, kind, f"{a:.2f}", f"{b:.2f}", f"{a / b:.2f}"]
                 for title, kind, a, b in zip((load.title, ""), KINDS, free, bound)]
    return table(["one busy client", "replicas", "without a role", "with a role",
                  "ratio of throughput"], rows)


def summary(short: bool) -> list[str]:
    """Return the table with which the demo ends under emulation."""
    names = ("put", "ext4", "get") if short else ("put", "ext4", "get", "miss", "range")
    loads = [x._replace(operations=32 if short else 64) for x in LOADS if x.name in names]
    kernel, user = compare(loads)
    rows = [(x.title.replace("`", ""), kernel[x.name].path, user[x.name].path) for x in loads]
    return ["thousands of instructions that the replicas execute while one client waits",
            "(counted, not timed, because this machine emulates its VMs)",
            f"{'operation':<27} {'kernel':>7} {'userspace':>10} {'ratio':>6}",
            *(f"{title:<27} {k:>7.0f} {u:>10.0f} {k / u:>6.2f}" for title, k, u in rows),
            "A put also waits for four network hops and the disk itself, and a read for two hops;",
            "both kinds pay those equally, so the ratio of real latencies is closer to 1."]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    names = [*(x.name for x in LOADS), FLUSHES, ROLES]
    parser.add_argument("loads", nargs="*", metavar="LOAD",
                        help="run only these: " + ", ".join(names))
    parser.add_argument("--pbftd", default="", metavar="OPTIONS", help="as in --pbftd=--no-cache")
    args = parser.parse_args()
    chosen = set(args.loads or names)
    if not chosen.issubset(names):
        parser.error("there is no such load")
    loads = [x for x in LOADS if x.name in chosen]
    try:
        kernel, user = compare(loads, args.pbftd)
        reads = both_kinds(lambda kind: time_reads(kind, args.pbftd)) if FLUSHES in chosen else None
        with_roles = roles(args.pbftd) if ROLES in chosen else []
    except Failed as e:
        print(f"bench: {e}", file=sys.stderr)
        return 1
    text = "\n".join(page(loads, kernel, user, reads) + with_roles)
    out = Path(BUILD, "bench")
    out.mkdir(exist_ok=True)
    (out / "machines.md").write_text(text)
    (out / "machines.json").write_text(json.dumps(
        {kind: {name: result._asdict() for name, result in results.items()}
         for kind, results in (("kernel", kernel), ("userspace", user))}, indent=1))
    print(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
