# SPDX-License-Identifier: GPL-2.0
"""What a comparison has measured. Times are in microseconds."""
from collections import defaultdict
from typing import NamedTuple

from .options import WORKLOADS


class Load(NamedTuple):
    workload: str
    clients: int
    rate: int = 0       # operations a second; 0: each client waits only for its results

    def __str__(self) -> str:
        clients = f"{self.clients} client{'s' * (self.clients > 1)}"
        return f"{WORKLOADS[self.workload][0]}, {f'{self.rate} a second' if self.rate else clients}"


class Run(NamedTuple):
    median: float
    p99: float
    throughput: float
    histogram: list[tuple[float, int]]      # the upper bound and the count of each bucket


class Results:
    def __init__(self) -> None:
        self.setting: list[str] = []    # sentences on what was measured
        self.notes: list[str] = []      # and on what limits the figures
        self.machines: list[list[str]] = []     # name, address, Linux, processors, use without load
        # The second key is the kind of replica, and a list has one entry for each round.
        self.runs: dict[Load, dict[str, list[Run]]] = defaultdict(lambda: defaultdict(list))
        # A machine's processor time for one operation, in the loads with a rate.
        self.processor: dict[Load, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
        self.round_trips: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
        self.flushes: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))

    def note(self, text: str) -> None:
        if text not in self.notes:
            self.notes.append(text)
