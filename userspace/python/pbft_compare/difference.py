# SPDX-License-Identifier: GPL-2.0
"""The rule that tells a difference between the two kinds from chance.

It is Student's t-test on the logarithms of the rounds' ratios. A report has dozens of ratios, so
they share one chance of error (Bonferroni's correction).
"""
import math
from statistics import mean, stdev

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


def direction(ratios: list[float], comparisons: int) -> int:
    """Return 1 or -1 if the ratio is above or below 1, and 0 if the rounds do not show that.

    @comparisons is the number of ratios in the report.
    """
    if len(ratios) < 2:
        return 0
    logs = [math.log(x) for x in ratios]
    excess = abs(mean(logs)) - math.log(MARGIN)
    error = stdev(logs) / math.sqrt(len(logs))
    if excess <= 0 or (error and tail(excess / error, len(logs) - 1) > CHANCE / comparisons):
        return 0
    return 1 if mean(logs) > 0 else -1
