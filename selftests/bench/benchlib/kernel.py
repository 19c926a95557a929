# SPDX-License-Identifier: GPL-2.0
"""The module's targets against userspace replicas: `make bench-kernel`, and the table of the demo.

Both kinds run in one VM, with the key-value store and journals, and are measured alternately.
"""
from typing import Any

from . import store
from .report import heading, pm, publish, table

Row = dict[str, Any]

# The targets for the median latency. These rows must also reach THROUGHPUT.
LATENCY = {("put", 1): 0.5, ("put", 8): 0.6, ("put", 64): 0.67,
           ("get", 1): 0.5, ("get", 8): 0.5, ("get", 64): 0.5}
THROUGHPUT = 1.5
# In these rows the module must not be behind.
OTHERS = [("logged", 1), ("logged", 8), ("logged", 64), ("mix", 8), ("first", 1), ("first", 64),
          ("cold", 1), ("cold", 64)]
DEMO = [("put", 1), ("logged", 1), ("get", 1), ("cold", 1)]


def verdict(met: bool) -> str:
    return "met" if met else "missed"


def targets(rows: list[Row]) -> list[list[str]]:
    """Return the three lines of the summary."""
    main = [row for row in rows if (row["work"], row["clients"]) in LATENCY]
    others = [row for row in rows if row not in main]

    def listed(some: list[Row], what: str) -> str:
        return ", ".join(f"{row[what]['median']:.2f}" for row in some)

    behind = [row for row in others
              if row["latency"]["median"] > 1 or row["throughput"]["median"] < 1]
    return [
        ["latency of `put`, then of `get`, with 1, 8, 64 clients", listed(main, "latency"),
         "at most " + ", ".join(str(LATENCY[row["work"], row["clients"]]) for row in main),
         verdict(all(row["latency"]["median"] <= LATENCY[row["work"], row["clients"]]
                     for row in main))],
        ["throughput of each", listed(main, "throughput"), f"at least {THROUGHPUT}",
         verdict(all(row["throughput"]["median"] >= THROUGHPUT for row in main))],
        ["every other row: worst latency, worst throughput",
         f"{max(row['latency']['median'] for row in others):.2f}, "
         f"{min(row['throughput']['median'] for row in others):.2f}", "never behind",
         verdict(not behind)]]


def details(rows: list[Row]) -> list[str]:
    return list(table(["operation", "clients", "median latency", "throughput",
                       "kernel: median, µs", "ops/s"],
                      [[store.NAMES[row["work"]], row["clients"], pm(row["latency"]),
                        pm(row["throughput"]), round(row["kernel"][0]["median"]),
                        round(row["kernel"][2]["median"])] for row in rows]))


def measure(header: dict[str, Any]) -> None:
    """Write kernel.json and kernel.md, and print the tables."""
    rows = store.by_clock(False, [*LATENCY, *OTHERS], "the targets")
    lines = [*table(["kernel over userspace, by the clock", "measured", "target", ""],
                    targets(rows)), *details(rows)]
    publish("kernel", {**header, "rows": rows}, [*heading("Kernel / userspace", header), *lines])
    print("\n".join(lines))


def demo(short: bool) -> list[str]:
    """Return the table with which the demo ends under KVM."""
    rows = store.by_clock(False, [*(DEMO[::2] if short else DEMO), ("put", 8), ("get", 8)],
                          "the demo", DAEMON_OPTIONS="--service mvcc")
    lines = ["kernel over userspace replicas, by the clock, under KVM",
             f"{'operation':<24} {'clients':>7} {'median latency':>15} {'throughput':>11}"]
    lines += [f"{store.NAMES[row['work']].replace('`', ''):<24} {row['clients']:>7} "
              f"{row['latency']['median']:>14.2f}x {row['throughput']['median']:>10.2f}x"
              for row in rows]
    return [*lines, "(below 1 is better for latency, above 1 for throughput)",
            "Here all replicas share one processor, and network and disk take no time; real ones",
            "cost both kinds the same, and bring the ratios closer to 1."]
