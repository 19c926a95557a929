# SPDX-License-Identifier: GPL-2.0
"""The confidence intervals, and the rule that tells a difference between the two kinds from chance.

Both apply Student's distribution to the logarithms of the rounds' figures. The round is the sample,
because the operations of one run share batches and stalls, and so are not independent. A report has
dozens of ratios, so their tests share one chance of error (Bonferroni's correction).
"""
import math
from functools import lru_cache
from statistics import fmean
from typing import NamedTuple, Optional

CONFIDENCE = 0.95   # of each interval by itself
CHANCE = 0.05   # at most, that a report on two equal clusters shows any difference
# A difference must exceed this factor. Further rounds do not average out the histograms' rounding,
# nor where a cluster's files and memory happen to lie.
MARGIN = 1.03


def tail(t: float, degrees: int) -> float:
    """Return the probability that Student's distribution exceeds @t in either direction."""
    angle = math.atan(t / math.sqrt(degrees))
    odd = degrees % 2
    total, term = 0.0, math.cos(angle)**odd
    for power in range(odd, degrees - 1, 2):
        total += term
        term *= math.cos(angle)**2 * (power + 1) / (power + 2)
    inside = math.sin(angle) * total
    return 1 - ((angle + inside) * 2 / math.pi if odd else inside)


@lru_cache(maxsize=None)
def critical(degrees: int) -> float:
    """Return the t whose tail() is what CONFIDENCE leaves."""
    low, high = 0.0, 1000.0
    while high - low > 1e-9:
        middle = (low + high) / 2
        low, high = (middle, high) if tail(middle, degrees) > 1 - CONFIDENCE else (low, middle)
    return high


def of_logarithms(values: list[float]) -> tuple[float, float]:
    """Return their mean and its standard error. statistics.stdev() is exact, and far slower."""
    logs = [math.log(x) for x in values]
    middle, n = fmean(logs), len(logs)
    return middle, math.dist(logs, [middle] * n) / math.sqrt(n * (n - 1))


class Estimate(NamedTuple):
    value: Optional[float] = None
    low: Optional[float] = None
    high: Optional[float] = None


def estimate(values: list[float]) -> Estimate:
    """Return the geometric mean and its confidence interval.

    One round gives no interval. Nor does a zero, with which the mean is the arithmetic one.
    """
    if len(values) < 2 or not all(values):
        return Estimate(fmean(values) if values else None)
    middle, error = of_logarithms(values)
    reach = critical(len(values) - 1) * error
    return Estimate(math.exp(middle), math.exp(middle - reach), math.exp(middle + reach))


def direction(ratios: list[float], comparisons: int) -> int:
    """Return 1 or -1 if the ratio is above or below 1, and 0 if the rounds do not show that.

    @comparisons is the number of ratios in the report.
    """
    if len(ratios) < 2:
        return 0
    middle, error = of_logarithms(ratios)
    excess = abs(middle) - math.log(MARGIN)
    if excess <= 0 or (error and tail(excess / error, len(ratios) - 1) > CHANCE / comparisons):
        return 0
    return 1 if middle > 0 else -1
