# SPDX-License-Identifier: GPL-2.0
"""Kernel over userspace replicas by the wall clock, with which the demo ends under KVM.

Both kinds run in one VM, with the service mvcc and journals, and are measured alternately.
"""
from typing import Any

from .common import QUICK, ratio
from .vm import Guest

KERNEL, USER = "j0", "w0"
OPERATIONS = {1: 340, 8: 500}       # of a round, by clients
NAMES = {"put": "put", "logged": "put --logged", "get": "get", "cold": "get of a new key"}


def row_of(guest: Guest, work: str, clients: int) -> str:
    both: list[Any] = [guest.results(name, work, clients, first=1) for name in (KERNEL, USER)]
    latency = ratio(*([r["latency_ns"]["p50"] for r in results] for results in both))
    throughput = ratio(*([r["throughput"] for r in results] for results in both))
    return (f"{NAMES[work]:<24} {clients:>7} {latency['median']:>14.2f}x "
            f"{throughput['median']:>10.2f}x")


def summary(short: bool) -> list[str]:
    rows = [*((work, 1) for work in (("put", "get") if short else NAMES)), ("put", 8), ("get", 8)]
    guest = Guest("the demo", "filled store", 4, {
        "CLUSTERS": f"{KERNEL} {USER}", "ENCRYPTED": f"{KERNEL} {USER}", "SET": "ReadOnly=yes",
        "PIN": 1, "ROUNDS": 1 if QUICK else 3, "WARMUP": 0.3, "CLIENTS": "100-107",
        "DAEMON_OPTIONS": "--service mvcc",
        "ROWS": " ".join(f"{w}:{c}:{OPERATIONS[c]}" for w, c in rows)}, smp=2)
    lines = ["kernel over userspace replicas, by the clock, under KVM",
             f"{'operation':<24} {'clients':>7} {'median latency':>15} {'throughput':>11}"]
    lines += [row_of(guest, *row) for row in rows]
    return [*lines, "(below 1 is better for latency, above 1 for throughput)",
            "Here all replicas share one processor, and network and disk take no time; real ones",
            "cost both kinds the same, and bring the ratios closer to 1."]
