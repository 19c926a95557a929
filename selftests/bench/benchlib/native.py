# SPDX-License-Identifier: GPL-2.0
"""Four userspace replicas on this host's loopback, with no virtual machine.

The null service, so that it is agreement that is measured. Clients have a socket each; and,
where there are several, once more one for all. Every process lives through all
repetitions; the workloads take turns.
"""
import contextlib

import local

from .common import MAC, QUICK, figure, say

N = 4
SECONDS, WARMUP = (0.5, 0.2) if QUICK else (1.0, 0.3)
ROUNDS = 3 if QUICK else 9
MANY = (1, 16) if QUICK else (1, 4, 16, 64, 256)


def replicas(stack, where, settings=(), n=N):
    """A cluster, not yet started, whose timers stay out of the way of a measurement."""
    mac = [] if any(s.startswith("Mac=") for s in settings) else [f"Mac={MAC}"]
    return local.Replicas(stack, where, [*mac, "Timeout=5s", "Heartbeat=600s", *settings], n)


def measure():
    """Return the summary's figures for the null service on this host."""
    raw = {(clients, *sockets): [] for clients in MANY for sockets in ([], ["--one-socket"])
           if clients > 1 or not sockets}
    with contextlib.ExitStack() as stack:
        cluster = replicas(stack, local.MEMORY)
        cluster.start(lambda _: ["--service", "null", "--null-reply", "0"])
        for i in range(ROUNDS):
            say(f"host, userspace replicas: round {i + 1} of {ROUNDS}")
            for (clients, *options), results in raw.items():
                results.append(cluster.load("0/0", clients, WARMUP, SECONDS, *options))
    rates = [figure([r["throughput"] for r in results], 0) for results in raw.values()]
    return {"user_native_p50_us": figure([r["latency_ns"]["p50"] / 1000 for r in raw[(1,)]], 1),
            "user_native_ops_per_s": max(rates, key=lambda f: f["median"])}
