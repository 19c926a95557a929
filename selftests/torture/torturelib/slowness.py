# SPDX-License-Identifier: GPL-2.0
"""Checks that a slow replica does not remain the primary."""
import time
from typing import Optional

from .cluster import Cluster
from .machine import Machine
from .monitor import Monitor

DELAY = 0.4     # of a slow replica, as a share of Timeout: too short for the view-change timer
PROBES = 15     # so many queries of a replica's status show whether the machine is busy


def primary(cluster: Cluster, witnesses: list[Machine]) -> Optional[Machine]:
    """Return the primary according to the first witness that is not changing its view."""
    for witness in witnesses:
        status = witness.status()
        if status.get("state") == "up" and not status["pending"]:
            endpoint = status["replicas"][status["primary"]]["endpoint"]
            return next(machine for machine in cluster.machines if machine.endpoint == endpoint)
    return None


def await_replacement(monitor: Monitor, slow: Machine) -> None:
    """Wait until another replica is the primary.

    On a busy machine the other replicas are slow too, and may rightly keep their primary. So give
    up if they often need a tenth of the delay just to report their status.
    """
    cluster = monitor.cluster
    voters = cluster.members.voters
    # inject.c cannot slow down the module, and with Turn the primary is not the proposer.
    if slow.in_kernel or "turn" in cluster.plan:
        return
    others = [machine for machine in voters if machine is not slow]
    late: list[bool] = []

    def decided() -> bool:
        began = time.monotonic()
        if primary(cluster, others) not in (slow, None):
            monitor.log(f"{slow} is not the primary")
            return True
        late.append(time.monotonic() - began > DELAY * cluster.timeout / 10)
        if len(late) >= PROBES and sum(late) > len(late) / 5:
            monitor.log(f"the machine is too busy to tell whether {slow} must be replaced")
            return True
        return False

    monitor.wait(f"the slow primary {slow} to be replaced", decided, 0.3)
