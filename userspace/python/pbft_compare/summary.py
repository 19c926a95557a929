# SPDX-License-Identifier: GPL-2.0
"""The figures of each load over all rounds, which the tables, the picture and the data share."""
from typing import NamedTuple

from .difference import Estimate, direction, estimate
from .results import KERNEL, KINDS, USERSPACE, Load, Results

# These are fields of a Run. The report has a table for those with a title.
FIGURES = "p50_us", "p90_us", "p99_us", "p999_us", "mean_us", "throughput", "processor_us"
TITLES = {"p50_us": "median latency, us", "p99_us": "99th percentile, us",
          "throughput": "operations a second", "processor_us": "processor us an operation"}


class Row(NamedTuple):
    load: Load
    figure: str
    rounds: int
    kernel: Estimate
    userspace: Estimate
    ratio: Estimate
    better: str     # a kind; "-" if the rounds show no difference; empty if that is not tested


def is_tested(load: Load, figure: str) -> bool:
    """Each test makes the others stricter, and the throughput at a fixed rate is only that rate."""
    return figure in TITLES and not (load.rate and figure == "throughput")


def summarize(results: Results) -> list[Row]:
    samples = {(load, figure): [[getattr(run, figure) for run in runs[kind]] for kind in KINDS]
               for load, runs in results.paired().items() for figure in FIGURES
               if load.rate or figure != "processor_us"}
    tests = sum(is_tested(*key) for key in samples)
    rows = []
    for (load, figure), (kernel, user) in samples.items():
        # The two runs of a round have met the same conditions.
        ratios = [k / u for k, u in zip(kernel, user)] if all(kernel + user) else []
        better = ""
        if is_tested(load, figure):
            side = direction(ratios, tests) * (1 if figure == "throughput" else -1)
            better = {1: KERNEL, 0: "-", -1: USERSPACE}[side]
        rows.append(Row(load, figure, len(kernel), estimate(kernel), estimate(user),
                        estimate(ratios), better))
    return rows
