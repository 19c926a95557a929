# SPDX-License-Identifier: GPL-2.0
"""Kernel over userspace replicas by the wall clock: `make bench-kernel`, and the demo under KVM.

Both kinds run in one VM, with the key-value store and journals, and are measured alternately.
"""
from typing import Any

from . import store
from .report import heading, pm, publish, table

Row = dict[str, Any]

ROWS = [*((work, clients) for work in ("put", "get", "logged") for clients in (1, 8, 64)),
        ("mix", 8), ("first", 1), ("first", 64), ("cold", 1), ("cold", 64)]
DEMO = [("put", 1), ("logged", 1), ("get", 1), ("cold", 1)]


def details(rows: list[Row]) -> list[str]:
    return list(table(["operation", "clients", "median latency", "throughput",
                       "kernel: median, µs", "ops/s"],
                      [[store.NAMES[row["work"]], row["clients"], pm(row["latency"]),
                        pm(row["throughput"]), round(row["kernel"][0]["median"]),
                        round(row["kernel"][2]["median"])] for row in rows]))


def measure(header: dict[str, Any]) -> None:
    """Write kernel.json and kernel.md, and print the tables."""
    rows = store.by_clock(False, ROWS, "by the clock")
    lines = details(rows)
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
