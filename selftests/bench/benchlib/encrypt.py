# SPDX-License-Identifier: GPL-2.0
"""What encryption costs: `make bench-encrypt`.

A cluster with the defaults of `pbftctl init` is compared with one that has siphash128 and no
encryption. Both have the key-value store and journals in memory, and are measured alternately.
"""
import contextlib
from typing import Any

import local

from . import native
from .common import QUICK, ratio, remembered
from .report import heading, pm, publish, table
from .vm import Guest

Results = list[dict[str, Any]]

PLAIN = ("Mac=siphash128", "Encrypt=no")
ENCRYPTED = ("Mac=hmac(sha256)", "Encrypt=yes")
ROUNDS = 2 if QUICK else 31
# As in guest.sh: the workload's name in the table, and the options of pbft-bench.
WORKLOADS = {"put": ("`put`, 100 bytes", ["put"]),
             "hot": ("`get`, 100 bytes", ["get", "--key-space", "16"]),
             "large": ("`put`, 50 KB", ["put", "--value-size", "50000", "--key-space", "16"])}
# Workload, clients, and operations in the VM. The large values come last: they replace others.
ROWS = (("put", 1, 340), ("put", 64, 4000), ("hot", 1, 300), ("hot", 64, 1500), ("large", 4, 48))
# An unmeasured load, in which the replicas derive the keys and create the sessions of all clients.
FIRST_CONTACT = ("put", 64, 300)
LATENCY_MAX, THROUGHPUT_MIN, THROUGHPUT_MIN_LARGE = 1.15, 0.85, 0.9


def row_of(where: str, work: str, clients: int, plain: Results, encrypted: Results) -> list[str]:
    latency = ratio(*([r["latency_ns"]["p50"] for r in side] for side in (encrypted, plain)))
    throughput = ratio(*([r["throughput"] for r in side] for side in (encrypted, plain)))
    if work == "large":
        met = throughput["median"] >= THROUGHPUT_MIN_LARGE
    else:
        met = throughput["median"] >= THROUGHPUT_MIN and latency["median"] <= LATENCY_MAX
    return [where, WORKLOADS[work][0], str(clients), pm(latency), pm(throughput),
            "met" if met else "missed"]


def on_host() -> list[list[str]]:
    rows = []
    with contextlib.ExitStack() as stack:
        both = [native.replicas(stack, local.MEMORY, [*settings, "ReadOnly=yes"]).start()
                for settings in (PLAIN, ENCRYPTED)]
        for work, clients, _ in ROWS:
            name, *options = WORKLOADS[work][1]
            rounds = [[cluster.load(name, clients, 0.1, 0.5, *options) for cluster in both]
                      for _ in range(ROUNDS)]
            rows.append(row_of("userspace, by the clock", work, clients,
                               [r[0] for r in rounds], [r[1] for r in rounds]))
    return rows


def in_module() -> list[list[str]]:
    guest = Guest("encryption, by instructions", "filled store", native.N, {
        "CLUSTERS": "j0 j1", "MAC": "siphash128", "ENCRYPTED": "j1", "SET": "ReadOnly=yes",
        "CLIENTS": "100-163", "ROUNDS": 1, "WARMUP": 0.05, "DELAY_OF_MANY": "1ms",
        "ROWS": " ".join(":".join(map(str, row)) for row in (FIRST_CONTACT, *ROWS))}, icount=True)
    return [row_of("module, by instructions", work, clients,
                   *(guest.results(name, work, clients, first=1)[-1:] for name in ("j0", "j1")))
            for work, clients, _ in ROWS]


def measure(header: dict[str, Any]) -> None:
    """Write encrypt.json and encrypt.md, and print the table."""
    rows = remembered("encryption, userspace replicas on this host", on_host) + in_module()
    lines = table(["replicas", "operation", "clients", "median latency", "throughput", "target"],
                  rows)
    publish("encrypt", {**header, "rows": rows}, [
        *heading("Encrypted with hmac(sha256) / plain with siphash128", header),
        f"The targets are at most {LATENCY_MAX} for latency and at least {THROUGHPUT_MIN} for",
        f"throughput, and with 50 KB at least {THROUGHPUT_MIN_LARGE} for throughput.", "", *lines])
    print("\n".join(lines))
