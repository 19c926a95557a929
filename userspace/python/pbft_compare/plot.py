# SPDX-License-Identifier: GPL-2.0
"""The cumulative distributions of the latencies, with a panel for each load."""
import math
from itertools import accumulate

from . import svg
from .results import Results, Run

WIDTH, HEIGHT = 260, 150        # of a panel's axes
COLUMN, ROW = 340, 215          # and with their labels
SHOWN = 0.999                   # of the operations; single outliers would squeeze the rest
LABELS_MAX = 5
SCALE = [digit * 10.0**power for power in range(-3, 11) for digit in (1, 2, 5)]


def distribution(runs: list[Run]) -> list[tuple[float, float]]:
    """Return latencies, with the share of the operations of all rounds that took at most that."""
    buckets = sorted(bucket for run in runs for bucket in run.histogram)
    sums = list(accumulate(count for _, count in buckets))
    return [(bound, below / sums[-1]) for (bound, count), below in zip(buckets, sums)
            if below - count < SHOWN * sums[-1]]


def time_text(us: float) -> str:
    return f"{us:g} µs" if us < 1e3 else f"{us / 1e3:g} ms" if us < 1e6 else f"{us / 1e6:g} s"


def panel(left: int, top: int, title: str, runs: dict[str, list[Run]]) -> list[str]:
    curves = {kind: distribution(runs[kind]) for kind in svg.COLOURS}
    low = max(t for t in SCALE if all(t <= curve[0][0] for curve in curves.values()))
    high = min(t for t in SCALE if all(t > curve[-1][0] for curve in curves.values()))

    def at(latency: float, share: float) -> tuple[float, float]:
        return left + WIDTH * math.log(latency / low, high / low), top + HEIGHT * (1 - share)

    parts = [svg.text(left, top - 10, title, size=13)]
    for share in 0, 0.25, 0.5, 0.75, 1:
        parts += [svg.line([at(low, share), at(high, share)]),
                  svg.text(left - 6, at(low, share)[1] + 4, f"{share:.0%}", "end", 11)]
    ticks = [t for t in SCALE if low <= t <= high]
    parts += [svg.line([at(t, 0), at(t, 1)]) for t in ticks]
    parts += [svg.text(at(t, 0)[0], top + HEIGHT + 18, time_text(t), "middle", 11)
              for t in ticks[::math.ceil(len(ticks) / LABELS_MAX)]]
    for kind, curve in curves.items():
        points, before = [], 0.0
        for latency, share in curve:
            points += [at(latency, before), at(latency, share)]
            before = share
        parts.append(svg.line(points, svg.COLOURS[kind], 2))
    return parts


def plot(results: Results) -> str:
    columns = len({load.clients for load in results.runs})
    parts = []
    for i, (load, runs) in enumerate(results.runs.items()):
        parts += panel(60 + i % columns * COLUMN, svg.HEAD + 25 + i // columns * ROW, str(load),
                       runs)
    return svg.picture(max(2, columns) * COLUMN + svg.MARGIN,
                       svg.HEAD + len(results.runs) // columns * ROW,
                       "Share of the operations that end within a time (further left is faster)",
                       results.setting[0], parts)
