# SPDX-License-Identifier: GPL-2.0
"""The results as tables of text."""
import textwrap
from statistics import median

from .cluster import KERNEL, KINDS, USERSPACE
from .messages import printable
from .results import Results

FIGURES = {"median": "median latency, us", "p99": "99th percentile, us",
           "throughput": "operations a second", "processor": "processor us an operation"}


def spread(values: list[float], digits: int) -> str:
    middle = f"{median(values):.{digits}f}"
    if len(values) == 1:
        return middle
    return f"{middle} ({min(values):.{digits}f}-{max(values):.{digits}f})"


def figure(values: list[float]) -> str:
    return spread(values, 1 if median(values) < 100 else 0)


def ratio(kernel: list[float], user: list[float]) -> str:
    """Compare the runs of one round, which have met the most similar conditions."""
    return spread([k / u for k, u in zip(kernel, user)], 2) if all(kernel + user) else "-"


def aligned(rows: list[list[str]]) -> list[str]:
    """An empty row becomes an empty line."""
    widths = [max(map(len, column)) for column in zip(*filter(None, rows))]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def report(results: Results) -> str:
    rows: list[list[str]] = []
    for title, machines in (("round trip from clients, us", results.round_trips),
                            ("journal flush, us", results.flushes)):
        rows += [[], [title, *KINDS, ""]]
        rows += [[f"  {name}", *(figure(values[kind]) for kind in KINDS), ""]
                 for name, values in machines.items()]
    for field, title in FIGURES.items():
        rows += [[], [title, *KINDS, "kernel/userspace"]]
        for load, runs in results.runs.items():
            kernel, user = ([getattr(x, field) for x in runs[kind]] for kind in (KERNEL, USERSPACE))
            rows.append([f"  {load}", figure(kernel), figure(user), ratio(kernel, user)])
    notes = ["A figure is the median of the rounds, with their lowest and highest. A ratio whose "
             "range includes 1 shows no difference.", *results.notes]
    lines = [*results.setting, "",
             *aligned([["machine", "address", "Linux", "processors", "busy without load"],
                       *results.machines]),
             *aligned(rows), "", *(line for note in notes for line in textwrap.wrap(note, 80))]
    return "".join(printable(line) + "\n" for line in lines)
