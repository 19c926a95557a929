# SPDX-License-Identifier: GPL-2.0
"""Measurements that take turns, and the Markdown tables of their figures and ratios."""
import os
import statistics
from collections.abc import Callable, Iterator

ROUNDS = int(os.environ.get("ROUNDS", "5"))
TIMES = 0.5, 1.5    # seconds of warm-up and of measurement
TIMED = "--warmup", TIMES[0], "--seconds", TIMES[1]


def table(ours: str, theirs: str) -> Iterator[str]:
    yield f"| | {ours} | {theirs} | ratio | range of the rounds |"
    yield "|---|---|---|---|---|"


def figures(unit: str) -> Iterator[str]:
    yield f"| | {unit} | range of the rounds |"
    yield "|---|---|---|"


def figure(name: str, rounds: list[float]) -> str:
    return f"| {name} | {statistics.median(rounds):.0f} | {min(rounds):.0f} to {max(rounds):.0f} |"


def row(name: str, ours: list[float], theirs: list[float], digits: int, aim: float = 0,
        higher: bool = False) -> str:
    """@aim is the highest ratio that meets the target, or the lowest if @higher is better."""
    ratios = sorted(a / b for a, b in zip(ours, theirs))
    ratio = statistics.median(ours) / statistics.median(theirs)
    meets = ratio >= aim if higher else ratio <= aim
    verdict = f" ({'meets' if meets else 'misses'} {aim})" if aim else ""
    return (f"| {name} | {statistics.median(ours):.{digits}f} "
            f"| {statistics.median(theirs):.{digits}f} | {ratio:.2f}{verdict} "
            f"| {ratios[0]:.2f} to {ratios[-1]:.2f} |")


def in_turns(ours: Callable[[], float],
             theirs: Callable[[], float]) -> tuple[list[float], list[float]]:
    """Return the figures of ROUNDS rounds, after one that warms up."""
    rounds = [(ours(), theirs()) for _ in range(ROUNDS + 1)][1:]
    return [r[0] for r in rounds], [r[1] for r in rounds]
