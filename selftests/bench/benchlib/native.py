# SPDX-License-Identifier: GPL-2.0
"""Userspace replicas on this host's loopback, with no virtual machine."""
import local

from .common import MAC, QUICK

N = 4
SECONDS, WARMUP = (0.5, 0.2) if QUICK else (1.0, 0.3)


def replicas(stack, where, settings=(), n=N):
    """A cluster, not yet started, whose timers stay out of the way of a measurement."""
    mac = [] if any(s.startswith("Mac=") for s in settings) else [f"Mac={MAC}"]
    return local.Replicas(stack, where, [*mac, "Timeout=5s", "Heartbeat=600s", *settings], n)
