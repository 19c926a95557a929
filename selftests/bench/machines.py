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
from typing import Any, NamedTuple, Optional

from benchlib import vm
from local import BUILD, Failed

CLIENT = 16     # the meter's number for the clients' machine


class Load(NamedTuple):
    name: str
    title: str
    clients: int
    operations: int
    options: str


# The loads run in this order on one cluster, whose 1000 keys exist.
LOADS = [
    Load("put", "`put`", 1, 256, "-w put --sequential"),
    Load("logged", "`put --logged`", 1, 128, "-w put --sequential --logged"),
    Load("get", "`get`, repeated", 1, 128, "-w get --key-space 1"),
    Load("miss", "`get` of a new key", 1, 128, "-w get --key-space 1000000000"),
    Load("etcd-put", "etcd `Put`", 1, 128, "-w put --sequential --mvcc"),
    Load("range", "etcd `Range`, repeated", 1, 128, "-w get --mvcc --key-space 1"),
    Load("range-miss", "etcd `Range` of a new key", 1, 128, "-w get --mvcc --key-space 1000000000"),
    Load("mix", "9 `Range`, 1 `Put`, 16 keys", 1, 400,
         "-w mix --mvcc --read-percent 90 --key-space 16"),
    Load("puts", "`put`", 64, 1500, "-w put"),
]
LARGE = Load("large", "`put`, ten replicas", 32, 400, "-w put")


class Result(NamedTuple):
    """Instructions are in thousands for one operation."""
    path: float         # of the replicas, in the median operation of a lone client
    hops: int
    primary: float      # without the checkpoint thread
    backup: float
    thread: float       # a backup's checkpoint thread
    busiest: float      # the primary's softirqs, its work items or its daemon's event loop
    client: float
    wakeups: float      # at a backup
    batch: float        # requests in a batch
    misses: Optional[float]     # the share of READs that a kernel backup's cache has not answered


def result_of(meter: dict[str, Any], replicas: int, reads: int, cached: int) -> Result:
    count = meter["operations"]
    each = [[number / count / 1000 for number in machine] for machine in meter["machines"]]
    backup = [sum(column) / (replicas - 1) for column in zip(*each[1:replicas])]
    return Result(meter["path"] / 1000, meter["hops"], sum(each[0][:3]), sum(backup[:3]),
                  backup[3], max(each[0][:3]), sum(each[CLIENT][:4]), backup[4] * 1000,
                  count / meter["batches"] if meter["batches"] else 0,
                  1 - cached / reads if reads else None)


def measure(kernel: bool, loads: list[Load], options: str, replicas: int = 4) -> dict[str, Result]:
    """Run the loads on one cluster, whose daemons get @options."""
    name = "j0" if kernel else "w0"
    rows = [f"{x.name}:{x.clients}:{x.operations}:{x.options.replace(' ', ',')}" for x in loads]
    boot: Any = vm.Guest.boot
    text = boot("machines", [f"N={replicas}", f"CLUSTERS={name}", f"ENCRYPTED={name}",
                             "SET=ReadOnly=yes StateFormat=2", "CLIENTS=100-163",
                             f"DAEMON_OPTIONS=--service mvcc {options}", f"ROWS={' '.join(rows)}"],
                True, 1, vm.LIMIT)
    results = {}
    lines = [line.split() for line in text.splitlines() if line.startswith("BENCH machines ")]
    for load, (_, _, _, _, *counts, answer) in zip(loads, lines, strict=True):
        meter = json.loads(answer)
        if meter["operations"] != load.operations or (load.clients == 1 and not meter["path"]):
            raise Failed(f"the meter has not seen all operations of {load.name}: {answer}")
        reads, cached, reads_after, cached_after = map(int, counts)
        results[load.name] = result_of(meter, replicas, reads_after - reads, cached_after - cached)
    return results


def compare(loads: list[Load], options: str = "") -> tuple[dict[str, Result], dict[str, Result]]:
    """Return the results of kernel and of userspace replicas. The host's load changes neither."""
    find_emulator: Any = vm.emulator
    find_emulator()
    with ThreadPoolExecutor(min(2, os.cpu_count() or 1)) as pool:
        kernel, user = pool.map(lambda kind: measure(kind, loads, options), (True, False))
    return kernel, user


def table(head: list[str], rows: list[list[str]]) -> list[str]:
    return [*("| " + " | ".join(row) + " |" for row in [head, ["---"] * len(head), *rows]), ""]


def page(loads: list[Load], kernel: dict[str, Result], user: dict[str, Result]) -> list[str]:
    """Return two tables in Markdown. Each cell has the module's figure, and then userspace's."""
    def cells(load: Load, *fields: str, digits: int = 0) -> list[str]:
        both = kernel[load.name], user[load.name]
        return [", ".join(f"{getattr(x, field):.{digits}f}" for x in both) for field in fields]

    def misses(load: Load) -> str:
        share = kernel[load.name].misses
        return "" if share is None else f"{100 * share:.0f} %"

    return [
        *table(["one client", "path", "ratio", "primary", "backup", "checkpoints", "client",
                "wake-ups", "misses"],
               [[x.title, *cells(x, "path"), f"{kernel[x.name].path / user[x.name].path:.2f}",
                 *cells(x, "primary", "backup", "thread", "client"),
                 *cells(x, "wakeups", digits=1), misses(x)] for x in loads if x.clients == 1]),
        *table(["many clients", "primary", "backup", "busiest thread", "batch"],
               [[f"{x.title}, {x.clients} clients",
                 *cells(x, "primary", "backup", "busiest", "batch")]
                for x in loads if x.clients > 1])]


def summary(short: bool) -> list[str]:
    """Return the table with which the demo ends under emulation."""
    names = ("put", "get") if short else ("put", "get", "miss", "mix")
    loads = [x._replace(operations=32 if short else 64) for x in LOADS if x.name in names]
    kernel, user = compare(loads)
    rows = [(x.title.replace("`", ""), kernel[x.name].path, user[x.name].path) for x in loads]
    return ["thousands of instructions that the replicas execute while one client waits",
            "(counted, not timed, because this machine emulates its VMs)",
            f"{'operation':<26} {'kernel':>7} {'userspace':>10} {'ratio':>6}",
            *(f"{title:<26} {k:>7.0f} {u:>10.0f} {k / u:>6.2f}" for title, k, u in rows),
            "A put also waits for five network hops and one disk flush, and a read for two hops;",
            "both kinds pay those equally, so the ratio of real latencies is closer to 1."]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("loads", nargs="*", metavar="LOAD",
                        help="run only these: " + ", ".join(x.name for x in [*LOADS, LARGE]))
    parser.add_argument("--pbftd", default="", metavar="OPTIONS", help="as in --pbftd=--tentative")
    args = parser.parse_args()
    loads = [x for x in [*LOADS, LARGE] if x.name in args.loads or not args.loads]
    if len(loads) < len(set(args.loads)):
        parser.error("there is no such load")
    small = [x for x in loads if x != LARGE]
    try:
        kernel, user = compare(small, args.pbftd) if small else ({}, {})
        if LARGE in loads:
            with ThreadPoolExecutor(2) as pool:
                large = pool.map(lambda kind: measure(kind, [LARGE], args.pbftd, 10), (True, False))
                kernel, user = (dict(a, **b) for a, b in zip((kernel, user), large))
    except Failed as e:
        print(f"bench: {e}", file=sys.stderr)
        return 1
    text = "\n".join(page(loads, kernel, user))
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
