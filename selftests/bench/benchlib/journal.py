# SPDX-License-Identifier: GPL-2.0
"""What a journal costs, and what a state transfer costs: `make bench-journal bench-transfer`.

All kernel replicas of one VM with two CPUs, by the wall clock. Journals lie on devices
in the VM's memory, so that it is the path to the medium that is measured and no disk;
beside them, the same on devices where each flush takes some milliseconds.
"""
import json

from .common import QUICK, Failed, figure, histogram_quantile, pooled, ratio
from .report import heading, pm, publish, table
from .vm import Guest

CLUSTERS = (("k0", "none", "-"), ("a0", "async", "memory"), ("s0", "sync", "memory"),
            ("A0", "async", "slow"), ("S0", "sync", "slow"))
CLIENTS = (1, 16) if QUICK else (1, 16, 64)
WINDOW = "CheckpointInterval=8 Window=16"
# A transfer under load must end within a window. The log must not reach back to an empty database.
TRANSFER_WINDOW = "CheckpointInterval=64 Window=256 BatchMax=1"


def modes():
    """Latency of one client and throughput of many, in turns."""
    guest = Guest("journals, two CPUs, by the wall clock", "flushes throughput", 4, {
        "CLUSTERS": " ".join(c for c, _, _ in CLUSTERS), "THROUGHPUT_KINDS":
        " ".join(f"{c}:0/0" for c, _, _ in CLUSTERS), "SET": WINDOW,
        "ROUNDS": 3 if QUICK else 7, "THROUGHPUT_CLIENTS": " ".join(map(str, CLIENTS)),
        "BENCH_TIME": "--seconds 1 --warmup 0.3"}, smp=2)
    rows = []
    for name, mode, medium in CLUSTERS:
        for clients in CLIENTS:
            below = guest.p50("k0", "0/0", clients), guest.throughput("k0", "0/0", clients)
            p50, ops = guest.p50(name, "0/0", clients), guest.throughput(name, "0/0", clients)
            rows.append({"mode": mode, "medium": medium, "clients": clients,
                         "latency_over_none": ratio(p50, below[0]),
                         "throughput_over_none": ratio(ops, below[1]),
                         "p50_us": figure([x / 1000 for x in p50], 1),
                         "ops_per_s": figure(ops, 1)})
    [(_, flush)] = guest.numbers["flush"]
    [(_, whole)] = guest.numbers["slow-flush"]
    [(_, waits)] = guest.numbers["waits"]
    durable = figure([x / whole for x in guest.p50("S0", "0/0", 1)], 2)
    return rows, flush / 1e6, {"flushes_on_path": round(waits, 2),
                               "durable_latency_over_flush": durable["median"],
                               "durable_latency_over_flush_spread": durable["spread"]}


def by_round(guest, name):
    """Median latencies and throughputs; each is of all loads of a round that have this name."""
    rounds = [[x.result for x in guest.loads if (x.round, x.name) == (i + 2, name)]
              for i in range(len(guest.transfers))]
    return ([histogram_quantile(pooled(r["histogram_ns"] for r in rs), 0.5) for rs in rounds],
            [sum(r["throughput"] for r in rs) / len(rs) for rs in rounds])


def transfer():
    """A replica that lost its database fetches it; a client puts meanwhile."""
    guest = Guest("state transfer, two CPUs, by the wall clock", "transfer", 4, {
        "CLUSTERS": "l0", "SET": TRANSFER_WINDOW, "ROUNDS": 2 if QUICK else 6,
        "STATE_RECORDS": 1000 if QUICK else 4000, "CLIENTS": "100-103",
        "BENCH_TIME": "--seconds 1 --warmup 0.1"}, smp=2)
    alone, copy, loaded = ([t[i] for t in guest.transfers] for i in (1, 2, 3))
    if not alone:
        raise Failed("no state transfer was measured")
    busy, quiet = (by_round(guest, name) for name in ("busy", "quiet"))
    return {"bytes": guest.transfers[0][0], "transfer_over_copy": ratio(alone, copy),
            "transfer_ms": figure(alone, 0), "copy_ms": figure(copy, 0),
            "loaded_transfer_over_copy": ratio(loaded, copy),
            "put_latency_during_over_before": ratio(busy[0], quiet[0]),
            "put_throughput_during_over_before": ratio(busy[1], quiet[1])}


def page(r):
    lines = [*heading("Journals", r),
             "## Modes of the journal", "",
             "Four kernel replicas with the null service, 0/0. `memory` is a device in the VM's",
             "memory: what the way to the medium costs. A flush of a `slow` one takes "
             f"{r['flush_ms']:.0f} ms more. An operation waits for "
             f"{r['summary']['flushes_on_path']:.2f} flushes",
             "on its way, and one client for "
             f"{r['summary']['durable_latency_over_flush']:.2f} times what one takes.", ""]
    lines += table(["mode", "medium", "clients", "latency / none", "throughput / none",
                    "p50, µs", "ops/s"],
                   [[x["mode"], x["medium"], x["clients"], pm(x["latency_over_none"]),
                     pm(x["throughput_over_none"]), pm(x["p50_us"]), pm(x["ops_per_s"])]
                    for x in r["modes"]])
    return lines


def transfer_page(t):
    lines = heading("State transfer", t)
    lines += [f"A replica with an empty database fetches {t['bytes'] / 1e6:.1f} MB of keys and",
              "values from the other three. The plain copy is as many bytes by one TCP connection",
              "between the same two network namespaces, into a file and flushed. The client puts",
              "100 bytes at a time, one after the other, until the replica has caught up.", ""]
    lines += table(["figure", "value"],
                   [["time of the transfer / plain copy", pm(t["transfer_over_copy"])],
                    ["time of the transfer, ms", pm(t["transfer_ms"])],
                    ["time of the copy, ms", pm(t["copy_ms"])],
                    ["a client's median latency during / before",
                     pm(t["put_latency_during_over_before"])],
                    ["its throughput during / before", pm(t["put_throughput_during_over_before"])],
                    ["time of the transfer beside that client / plain copy",
                     pm(t["loaded_transfer_over_copy"])]])
    return lines


def measure(header):
    """journal.json and journal.md."""
    rows, flush, summary = modes()
    results = {**header, "modes": rows, "flush_ms": round(flush, 1), "summary": summary}
    publish("journal", results, page(results))
    return results


def measure_transfer(header):
    """transfer.json and transfer.md."""
    results = {**header, **transfer()}
    publish("transfer", results, transfer_page(results))


def show(results):
    for row in results["modes"]:
        print(f"  {row['mode']:6} {row['medium']:13} {row['clients']:3} clients: latency "
              f"{row['latency_over_none']['median']:.2f}, throughput "
              f"{row['throughput_over_none']['median']:.2f} of none's")
    print("  " + json.dumps(results["summary"]))
