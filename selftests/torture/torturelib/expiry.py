# SPDX-License-Identifier: GPL-2.0
"""Checks that leases expire as soon as Documentation/develop/mvcc.rst says."""
import re
import time
from collections.abc import Callable
from pathlib import Path

import pbft

from .clients import Refused, RegisteredClient, Unknown
from .cluster import ADMIN_CLIENT, Cluster
from .common import Failure
from .workloads import Workload

TTL = 2
LATE = 1.0              # seconds that a lease may outlive its TTL
RESTART = 0.25          # what a restart of a voter may add to that
EPOCH = 1.0             # what a new epoch may add
PAUSE = 0.35            # a longer time without an answer is a pause in service
GRACE = 10              # leases do not age for so many times Timeout after an outage


class Lateness:
    """Adds up for how long a lease has lived while the cluster served. Times are in seconds.

    A busy machine only makes pauses, so it cannot fail this check.
    """

    def __init__(self, timeout: float) -> None:
        self._timeout = timeout
        self._last = self._excused_until = self._age = 0.0

    def granted(self) -> None:
        self._age = 0

    def restarted(self, voters: int) -> None:
        self._age -= RESTART * voters

    def outage_ended(self, now: float) -> None:
        self._excused_until = now + GRACE * self._timeout

    def new_epochs(self, count: int) -> None:
        self._age -= EPOCH * count

    def served(self, now: float, lossy: bool) -> None:
        """Record that an ordered operation was answered."""
        gap, self._last = now - (self._last or now), now
        if gap > PAUSE or lossy:
            # The daemons double their intervals, so they may wait up to twice as long as we did,
            # and may have seen an outage where we saw a pause of one Timeout.
            grace = GRACE * self._timeout if gap >= self._timeout or lossy else 0
            self._excused_until = max(self._excused_until, now + gap + grace)
        elif now > self._excused_until:
            self._age += gap

    def exists(self, lease: int) -> None:
        if self._age > TTL + LATE:
            raise Failure(f"lease {lease:x} of {TTL} s has not expired after {self._age:.1f} s in "
                          "which the cluster served")


class Expiry(Workload):
    """Grants one lease after the other, and writes in short intervals until each has expired."""

    def __init__(self, cluster: Cluster, log: Callable[[str], None]) -> None:
        client = RegisteredClient(ADMIN_CLIENT + 8, ADMIN_CLIENT + 4, logged=False)
        super().__init__("expiry", client, cluster.plan)
        self._pbft, self._cluster, self._log = client.pbft, cluster, log
        self._lateness = Lateness(cluster.timeout)
        self._conf = Path(client.files[0])
        self._lease = self._starts = self._epoch = 0

    def after_restore(self) -> "Expiry":
        """A restore is an outage for the snapshot's leases."""
        self._lateness.outage_ended(time.monotonic())
        return self

    def pause(self) -> float:
        return 2 * self.interval

    def step(self) -> None:
        try:
            self._probe()
        except pbft.Timeout as error:
            raise Unknown(error) from None
        except pbft.Refused as error:
            raise Refused(error) from None

    def _probe(self) -> None:
        began, lateness = time.monotonic(), self._lateness
        self._pbft.delete("probe")
        now = time.monotonic()
        if now - began > self._cluster.timeout / 10:
            self._log(f"an operation took {now - began:.3f} s")
        lateness.served(now, self._cluster.network.is_lossy())
        starts = self._cluster.starts()
        lateness.restarted(starts - self._starts)
        self._starts = starts
        # The client rewrites its cluster file in each new epoch.
        epoch = max(map(int, re.findall(r"(?m)^Epoch = (\d+)", self._conf.read_text())), default=1)
        lateness.new_epochs(epoch - (self._epoch or epoch))
        self._epoch = epoch
        if self._lease and self._pbft.lease_status(self._lease):
            lateness.exists(self._lease)
            return
        self._lease = 0
        self._lease = self._pbft.grant(TTL)
        lateness.served(time.monotonic(), False)
        lateness.granted()

    def verify(self) -> None:
        """Each step has checked all there is."""
