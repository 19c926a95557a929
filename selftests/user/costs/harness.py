# SPDX-License-Identifier: GPL-2.0
"""Run a table of rows at two sizes, and compare the cost of each with what its job needs.

A row's action is a function that returns whether it has done its job, or a text for the interface.
The function's parameters, or the text's {fields}, name attributes of a fixture. These are evaluated
before the count begins. The output is for cases() of selftests/etcd/lib.sh.
"""
import inspect
import os
import re
import string
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from meter import Cost, Meter

TOP = Path(__file__).resolve().parents[3]
WAIT_MAX = 120
BASE = 1000         # bytes that any job may take, and once more for each ordered operation
PIECE = 12000       # bulk work needs at most one ordered operation for so many bytes
# Chance only adds to a cost: a gateway probes, or a read is ordered because a replica lags. So a
# row is repeated after these pauses. They outlast the 5 s for which a client then orders its reads.
PAUSES = 0, 0, 0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 6.4


class Need(NamedTuple):
    """The most that a job of size n may cost."""
    ordered: int = 0
    each: float = 0             # bytes for each of the n items; 0 if the bytes are constant
    ordered_each: float = 0
    batches_each: float = 0     # if the operations must share batches
    base: int = BASE
    excess: str = ""            # why this allows more than the job needs

    def limit(self, n: int) -> Cost:
        ordered = self.ordered + int(self.ordered_each * n)
        batches = self.ordered + int((self.batches_each or self.ordered_each) * n)
        return Cost(batches, ordered, self.base + BASE * self.ordered + int(self.each * n))

    def least(self, n: int) -> Cost:
        """A count below this has missed the job, or the row allows what the job does not need."""
        ordered = 0 if self.excess else min(self.ordered, 1)
        return Cost(ordered, ordered, 0 if self.excess else int(self.each * n / 10))


LOCAL, READ, WRITE = Need(base=0), Need(), Need(1)


def reads(each: float) -> Need:
    return Need(0, each)


def writes(each: float) -> Need:
    return Need(2, each, each / PIECE)


class Row(NamedTuple):
    name: str           # the commands that it covers, and after a colon what is special about it
    need: Need
    action: str | Callable[..., object]


def source(path: str) -> str:
    return (TOP / path).read_text("utf-8")


def tool(words: str, *more: str) -> str:
    """Run pbft-kv."""
    done = subprocess.run(["pbft-kv", "-t", str(WAIT_MAX), *words.split(), *more], text=True,
                          capture_output=True, timeout=5 * WAIT_MAX, check=False)
    assert not done.returncode, done.stderr
    return done.stdout or "done"


class Table:
    def __init__(self, interface: str, rows: Sequence[Row],
                 perform: Callable[[str], object] = lambda text: False) -> None:
        self.interface, self.rows, self.perform = interface, rows, perform
        self.meter = Meter()

    def report(self, good: bool, text: str) -> None:
        print("pass" if good else "fail", f"{self.interface}: {text}", flush=True)

    def covers(self, commands: Iterable[str], unmeasured: dict[str, str]) -> None:
        """Compare the rows with the product's @commands. @unmeasured maps reasons to the others."""
        names = [row.name.partition(":")[0] for row in self.rows] + list(unmeasured.values())
        listed, offered = set(" ".join(names).split()), set(commands)
        for name in sorted(listed ^ offered):
            print(name, "has no row" if name in offered else "has a row, but does not exist")
        self.report(listed == offered, f"the table has all {len(offered)} commands")
        for reason, others in unmeasured.items():
            print(f"not in this table, because {reason}: {' '.join(others.split())}")

    def prepare(self, row: Row, fixture: Any) -> Callable[[], object]:
        action = row.action
        if isinstance(action, str):
            fields = dict.fromkeys(part[1] for part in string.Formatter().parse(action) if part[1])
            text = action.format_map({name: getattr(fixture, name) for name in fields})
            return partial(self.perform, text)
        names = inspect.signature(action).parameters
        return partial(action, *(getattr(fixture, name) for name in names))

    def measure(self, row: Row, fixture: Any) -> tuple[bool, str]:
        least, limit = row.need.least(fixture.n), row.need.limit(fixture.n)
        for pause in PAUSES:
            time.sleep(pause)
            try:
                action = self.prepare(row, fixture)
                self.meter.take()
                self.meter.has_dropped()
                assert action(), "the answer is wrong"
            except Exception as error:
                return False, f"{error!r:.300} at {fixture.n}"
            cost = self.meter.take()
            figures = f"{'/'.join(map(str, cost))} at {fixture.n}"
            if all(a <= b <= c for a, b, c in zip(least, cost, limit)):
                if not self.meter.has_dropped():
                    return True, figures
        return False, f"{figures}, but wanted {tuple(least)} to {tuple(limit)}"

    def run(self, fixture_of: Callable[[int], Any], size: int) -> None:
        """Report each row with its batches/ordered operations/bytes. $ROWS selects some rows."""
        rows = [row for row in self.rows
                if re.search(os.environ.get("ROWS", ""), f"{self.interface}: {row.name}")]
        results = [[self.measure(row, fixture) for row in rows]
                   for fixture in map(fixture_of, (size, 10 * size))]
        for row, (small, large) in zip(rows, zip(*results)):
            excess = row.need.excess and f" (more than the job needs: {row.need.excess})"
            self.report(small[0] and large[0], f"{row.name}{excess}: {small[1]}, {large[1]}")
