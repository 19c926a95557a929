# SPDX-License-Identifier: GPL-2.0
"""One load from several processes of pbft-bench, whose single thread would be its limit."""
from collections import Counter
from itertools import accumulate
from typing import Any, NamedTuple

FIRST_CLIENT = 101      # after that of pbftctl init


class Demand(NamedTuple):
    clients: int
    options: str        # the workload
    ops: int = 0        # in all; 0: run for @seconds
    seconds: float = 0
    rate: int = 0       # operations a second in all; 0: each client waits only for its results
    warmup: float = 0   # seconds before the measurement

    def split(self, processes: int) -> list[list[str]]:
        """Return the options of at most this many processes, which share the load evenly."""
        count = min(processes, self.clients, self.ops or processes)
        if self.rate and self.warmup:
            # Each process needs an operation in its warm-up, and so has some to measure.
            count = min(count, max(1, int(self.rate * self.warmup)))

        def share(total: int, i: int) -> range:
            return range(total * i // count, total * (i + 1) // count)

        def options(i: int) -> str:
            ids = share(self.clients, i)
            length = (f"--ops {len(share(self.ops, i))}" if self.ops else
                      f"--seconds {round(self.seconds * 1000)}ms")
            rate = f"--rate {self.rate / count:.3f}" if self.rate else ""
            return (f"--clients {FIRST_CLIENT + ids[0]}-{FIRST_CLIENT + ids[-1]} {self.options} "
                    f"--warmup {round(self.warmup * 1000)}ms {length} {rate}")

        return [options(i).split() for i in range(count)]


class Outcome:
    """The results of all processes together. Latencies are in microseconds."""

    def __init__(self, parts: list[Any]) -> None:
        self.operations: int = sum(x["operations"] for x in parts)
        seconds: float = max(x["seconds"] for x in parts)
        self.seconds = seconds
        self.throughput = self.operations / seconds if seconds else 0
        # The share of a processor that the busiest process has used.
        self.busiest = max(x["client_cpu_seconds"] for x in parts) / seconds if seconds else 0
        self.view: int = max(x["view"] for x in parts)
        self.retransmits: int = sum(x["retransmits"] for x in parts)
        self.mean: float = sum(x["latency_ns"]["mean"] / 1000 * x["operations"]
                               for x in parts) / max(1, self.operations)
        counts: Counter[float] = Counter()
        for part in parts:
            counts.update({bound / 1000: count for bound, count in part["histogram_ns"]})
        self.histogram = sorted(counts.items())

    def latency(self, quantile: float) -> float:
        sums = accumulate(count for _, count in self.histogram)
        return next((bound for (bound, _), below in zip(self.histogram, sums)
                     if below >= quantile * self.operations), 0)
