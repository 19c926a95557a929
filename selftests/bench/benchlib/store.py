# SPDX-License-Identifier: GPL-2.0
"""Kernel over userspace, with the key-value store and journals: `make bench-store`."""
from .common import QUICK, figure, histogram_quantile, pooled, ratio
from .report import heading, pm, publish, table
from .vm import Guest

KERNEL, USER = "j0", "w0"
# Operations of a round, by clients.
OPERATIONS = {1: 340, 8: 500, 64: 1500, 256: 3000}
ROWS = [*((work, clients) for work in ("put", "logged", "get") for clients in (1, 8, 64)),
        ("mix", 8), ("first", 1), ("first", 64), ("cold", 1), ("cold", 64)]
NAMES = {"put": "`put`", "logged": "`put --logged`", "get": "`get`", "mix": "9 `get`, 1 `put`",
         "first": "first `get` after `put`", "cold": "`get` of a new key"}
AIMS = {"latency": lambda x: x <= 0.5, "p999": lambda x: x <= 0.33,
        "throughput": lambda x: x >= 1.5}


def row_of(guest, work, clients):
    both = [guest.results(name, work, clients, first=1) for name in (KERNEL, USER)]
    p50 = [[r["latency_ns"]["p50"] / 1000 for r in results] for results in both]
    ops = [[r["throughput"] for r in results] for results in both]
    tail = [[histogram_quantile(pooled(r["histogram_ns"] for r in results), 0.999) / 1000]
            for results in both]
    return {"work": work, "clients": clients, "latency": ratio(*p50), "p999": ratio(*tail),
            "throughput": ratio(*ops), "kernel": [figure(x[0]) for x in (p50, tail, ops)],
            "operations": sum(r["operations"] for r in both[0])}


def rows_of(title, busy, rows, settings, **machine):
    rows = rows[::3] if QUICK else rows
    # Only gets need the keys to be stored beforehand.
    filled = "filled " if any(work in ("get", "mix") for work, _ in rows) else ""
    guest = Guest(f"the store, {'busy' if busy else 'idle'}, {title}",
                  filled + ("busy store" if busy else "store"), 4, {
                      "CLUSTERS": f"{KERNEL} {USER}", "ENCRYPTED": f"{KERNEL} {USER}",
                      "SET": "ReadOnly=yes StateFormat=2", **settings,
                      "CLIENTS": f"100-{99 + max(clients for _, clients in rows)}",
                      "ROWS": " ".join(f"{w}:{c}:{OPERATIONS[c]}" for w, c in rows)},
                  **machine)
    return [row_of(guest, *row) for row in rows]


def by_clock(busy, rows, title="by the wall clock", **settings):
    return rows_of(title, busy, rows,
                   {"PIN": 1, "ROUNDS": 1 if QUICK else 3, "WARMUP": 0.3, **settings}, smp=2)


def by_instructions(busy, rows=ROWS, title="by instructions"):
    """One processor has two requests at a time only if the network takes time."""
    return rows_of(title, busy, rows,
                   {"ROUNDS": 1, "WARMUP": 0.05, "DELAY_OF_MANY": "1ms"}, icount=True)


def summary(tables):
    """Names without an ending are by the clock, on idle processors."""
    figures = {}
    for ending, rows in tables.items():
        for row in rows:
            for what in AIMS:
                name = f"{row['work']}_{what}_kernel_over_user_x{row['clients']}{ending}"
                figures[name] = row[what]["median"]
                if row[what]["repetitions"] > 1:
                    figures[name + "_spread"] = row[what]["spread"]
    return figures


def both_clocks(tables, ending):
    def judged(row, what):
        return pm(row[what]) + ("" if AIMS[what](row[what]["median"]) else " (misses)")

    return table(["by", "operation", "clients", "median latency", "99.9th percentile",
                  "throughput", "kernel: median, µs", "99.9th, µs", "ops/s", "operations"],
                 [[clock, NAMES[row["work"]], row["clients"],
                   *(judged(row, what) for what in AIMS),
                   *(round(f["median"]) for f in row["kernel"]), row["operations"]]
                  for clock, key in (("clock", ending), ("instructions", ending + "_icount"))
                  for row in tables[key]])


def measure(header):
    """store.json and store.md; return the figures for the summary."""
    tables = {"": by_clock(False, [*ROWS, ("put", 256)]), "_busy": by_clock(True, ROWS),
              "_icount": by_instructions(False), "_busy_icount": by_instructions(True)}
    publish("store", {**header, "tables": tables}, [
        *heading("The key-value store: kernel / userspace", header),
        "The percentile is of all rounds together. `benchmarks.md` says where the time is.",
        "All 1000 keys have been read before a `get` is measured. A new key has no value.", "",
        "## Idle processors", "", *both_clocks(tables, ""),
        "## Busy processors", "", "Two computations share the replicas' processor.", "",
        *both_clocks(tables, "_busy")])
    return summary(tables)
