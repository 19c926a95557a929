# SPDX-License-Identifier: GPL-2.0
"""The picture. Each workload has a row: latency against offered load, then the distributions."""
import math
import textwrap
from itertools import accumulate

from . import svg
from .difference import CONFIDENCE, Estimate, estimate
from .measure import KEPT_RATE
from .report import hardware, headline
from .results import Load, Results, Run
from .summary import Row, summarize
from .workloads import workload

WIDTH, HEIGHT = 260, 150        # of a panel's axes
COLUMN, ROW = 340, 230          # and with their labels
LEFT, LINE, LETTER = 70, 16, 6.6    # the first axis; the height and width of small text
SHOWN = 0.999                   # of the operations; single outliers would squeeze the rest
LABELS_MAX = 5
SCALE = [digit * 10.0**power for power in range(-4, 14) for digit in (1, 2, 5)]


def distribution(runs: list[Run]) -> list[tuple[float, float]]:
    """Return latencies, with the share of the operations of all rounds that took at most that."""
    buckets = sorted(bucket for run in runs for bucket in run.histogram_us)
    sums = list(accumulate(count for _, count in buckets))
    return [(bound, below / sums[-1]) for (bound, count), below in zip(buckets, sums)
            if below - count < SHOWN * sums[-1]]


def time_text(us: float) -> str:
    return f"{us:g} µs" if us < 1e3 else f"{us / 1e3:g} ms" if us < 1e6 else f"{us / 1e6:g} s"


def ticks_around(values: list[float]) -> list[float]:
    """Return the marks of a logarithmic axis that has room for these values."""
    low = max(t for t in SCALE if t <= min(values))
    high = min(t for t in SCALE if t > max(values))
    return [t for t in SCALE if low <= t <= high]


def labelled(ticks: list[float]) -> list[float]:
    if len(ticks) <= LABELS_MAX:
        return ticks
    decades = [t for t in ticks if t in SCALE[::3]]
    return decades[::math.ceil(len(decades) / LABELS_MAX)]


def captions(left: int, top: int, title: str, across: str) -> list[str]:
    return [svg.text(left, top - 10, title, size=13),
            svg.text(left + WIDTH / 2, top + HEIGHT + 34, across, "middle", 11)]


def distributions(left: int, top: int, load: Load, runs: dict[str, list[Run]]) -> list[str]:
    curves = {kind: distribution(runs[kind]) for kind in svg.COLOURS}
    ticks = ticks_around([latency for curve in curves.values() for latency, _ in curve])
    low, high = ticks[0], ticks[-1]

    def at(latency: float, share: float) -> tuple[float, float]:
        return left + WIDTH * math.log(latency / low, high / low), top + HEIGHT * (1 - share)

    parts = captions(left, top, str(load), "share of the operations within this latency")
    for share in 0, 0.25, 0.5, 0.75, 1:
        parts += [svg.line([at(low, share), at(high, share)]),
                  svg.text(left - 6, at(low, share)[1] + 4, f"{share:.0%}", "end", 11)]
    parts += [svg.line([at(t, 0), at(t, 1)]) for t in ticks]
    parts += [svg.text(at(t, 0)[0], top + HEIGHT + 18, time_text(t), "middle", 11)
              for t in labelled(ticks)]
    for kind, curve in curves.items():
        points, before = [], 0.0
        for latency, share in curve:
            points += [at(latency, before), at(latency, share)]
            before = share
        parts.append(svg.line(points, svg.COLOURS[kind], 2))
    return parts


def against_load(left: int, top: int, rows: list[Row]) -> list[str]:
    """@rows are those of one workload's fixed rates."""
    curves: dict[tuple[str, str], dict[int, Estimate]] = {
        (kind, figure): {x.load.rate: getattr(x, kind) for x in rows if x.figure == figure}
        for figure in ("p99_us", "p50_us") for kind in svg.COLOURS}
    behind = {(kind, x.load.rate) for x in rows for kind in svg.COLOURS if x.figure == "throughput"
              and getattr(x, kind).value < KEPT_RATE * x.load.rate}
    # The intervals of a few rounds would squeeze the curves, so they end at the panel's edge.
    ticks = ticks_around([x.value for curve in curves.values() for x in curve.values() if x.value])
    low, high, most = ticks[0], ticks[-1], max(x.load.rate for x in rows)
    step = min(t for t in SCALE if t >= max(1, most / LABELS_MAX))
    rates = [i * step for i in range(int(most / step) + 2)]

    def at(rate: float, latency: float, shift: float = 0) -> tuple[float, float]:
        share = math.log(min(max(latency, low), high) / low, high / low)
        return left + WIDTH * rate / rates[-1] + shift, top + HEIGHT * (1 - share)

    parts = captions(left, top, f"{workload(rows[0].load.workload).title}: latency against load",
                     "offered operations a second")
    parts += [svg.line([at(0, t), at(rates[-1], t)]) for t in ticks]
    parts += [svg.text(left - 6, at(0, t)[1] + 4, time_text(t), "end", 11) for t in labelled(ticks)]
    for rate in rates:
        parts += [svg.line([at(rate, low), at(rate, high)]),
                  svg.text(at(rate, low)[0], top + HEIGHT + 18,
                           f"{rate / 1000:g}k" if step >= 1000 else f"{rate:g}", "middle", 11)]
    for (kind, figure), curve in curves.items():
        # The kinds are a little apart, so that neither's intervals hide the other's.
        colour, shift = svg.COLOURS[kind], 3 * list(svg.COLOURS).index(kind) - 1.5
        points = {rate: at(rate, x.value or low, shift) for rate, x in sorted(curve.items())}
        parts.append(svg.line(list(points.values()), colour, 1.5, figure != "p50_us"))
        parts += [svg.line([at(rate, x.low, shift), at(rate, x.high, shift)], colour)
                  for rate, x in curve.items() if x.low and x.high]
        parts += [svg.dot(*point, colour, (kind, rate) not in behind)
                  for rate, point in points.items()]
    return parts


def legend(results: Results) -> list[str]:
    trip, flush = (time_text(float(f"{estimate(values).value or 0:.2g}")) for values in (
        [x.round_trip_us for x in results.probes if x.machine != results.setting.client_machine],
        [x.flush_us for x in results.probes]))
    return ["Against load, solid lines are the median and dashed ones the 99th percentile, with "
            f"{CONFIDENCE:.0%} confidence intervals over the rounds, cut at the panel's edge. At a "
            "hollow point the cluster has fallen behind. A/B is a request of A KB with a reply of "
            "B KB.",
            *hardware(results),
            f"A round trip takes {trip}, and a flush {flush}. Begun at {results.setting.started}."]


def plot(results: Results) -> str:
    loads, summary = results.paired(), summarize(results)
    names = list(dict.fromkeys(load.workload for load in loads))
    parts, columns = [], 2
    for i, name in enumerate(names):
        top = svg.HEAD + 25 + i * ROW
        paced = [x for x in summary if x.load.workload == name and x.load.rate]
        parts += against_load(LEFT, top, paced) if paced else []
        closed = [load for load in loads if load.workload == name and not load.rate]
        for column, load in enumerate(closed, bool(paced)):
            parts += distributions(LEFT + column * COLUMN, top, load, loads[load])
            columns = max(columns, column + 1)
    width, bottom = columns * COLUMN + svg.MARGIN, svg.HEAD + len(names) * ROW + LINE
    lines = [line for text in legend(results)
             for line in textwrap.wrap(text, int((width - 2 * svg.MARGIN) / LETTER))]
    parts += [svg.text(svg.MARGIN, bottom + i * LINE, x, size=11) for i, x in enumerate(lines)]
    return svg.picture(width, bottom + len(lines) * LINE,
                       "Latency of kernel and userspace replicas", headline(results), parts)
