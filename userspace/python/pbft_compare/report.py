# SPDX-License-Identifier: GPL-2.0
"""The results as tables of text."""
import textwrap
from statistics import median

from .cluster import KERNEL, KINDS, USERSPACE
from .difference import CHANCE, MARGIN, direction
from .messages import printable
from .results import Load, Results

FIGURES = {"median": "median latency, us", "p99": "99th percentile, us",
           "throughput": "operations a second"}
Table = dict[Load, dict[str, list[float]]]


def spread(values: list[float], digits: int) -> str:
    middle = f"{median(values):.{digits}f}"
    if len(values) == 1:
        return middle
    return f"{middle} ({min(values):.{digits}f}-{max(values):.{digits}f})"


def figure(values: list[float]) -> str:
    return spread(values, 1 if median(values) < 100 else 0)


def compared(kernel: list[float], user: list[float], higher_wins: bool, rows: int) -> list[str]:
    """Return the ratio and the better kind. The runs of a round have met the same conditions."""
    if not all(kernel + user):
        return ["-", "-"]
    ratios = [k / u for k, u in zip(kernel, user)]
    side = direction(ratios, rows)
    return [spread(ratios, 2), "-" if not side else KERNEL if (side > 0) == higher_wins else
            USERSPACE]


def tables(results: Results) -> dict[str, Table]:
    of_runs = {title: {load: {kind: [getattr(x, field) for x in runs[kind]] for kind in KINDS}
                       for load, runs in results.runs.items()} for field, title in FIGURES.items()}
    return {**of_runs, "processor us an operation": results.processor}


def aligned(rows: list[list[str]]) -> list[str]:
    """An empty row becomes an empty line."""
    widths = [max(map(len, column)) for column in zip(*filter(None, rows))]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def report(results: Results) -> str:
    rows: list[list[str]] = []
    for title, machines in (("round trip from clients, us", results.round_trips),
                            ("journal flush, us", results.flushes)):
        rows += [[], [title, *KINDS, "", ""]]
        rows += [[f"  {name}", *(figure(values[kind]) for kind in KINDS), "", ""]
                 for name, values in machines.items()]
    figures = tables(results)
    count = sum(map(len, figures.values()))
    for title, table in figures.items():
        rows += [[], [title, *KINDS, "kernel/userspace", "better"]]
        for load, values in table.items():
            kernel, user = values[KERNEL], values[USERSPACE]
            rows.append([f"  {load}", figure(kernel), figure(user),
                         *compared(kernel, user, title == FIGURES["throughput"], count)])
    notes = ["A figure is the median of the rounds, with their lowest and highest. A kind is named "
             f"as better only if the rounds show a difference of over {MARGIN - 1:.0%}. With two "
             f"equal clusters, fewer than one report in {1 / CHANCE:.0f} names any.",
             *results.notes]
    lines = [*results.setting, "",
             *aligned([["machine", "address", "Linux", "processors", "busy without load"],
                       *results.machines]),
             *aligned(rows), "", *(line for note in notes for line in textwrap.wrap(note, 80))]
    return "".join(printable(line) + "\n" for line in lines)
