# SPDX-License-Identifier: GPL-2.0
"""Judges the output of tests, and prints their results and costs."""
import dataclasses
import re
import textwrap
import time
from pathlib import Path

from .runner import Run

SHOWN = 25              # when a test fails, print this many lines from the end of its log
MOST_EXPENSIVE = 10


@dataclasses.dataclass
class Result:
    passed: int = 0
    failed: int = 0
    skips: list[str] = dataclasses.field(default_factory=list)
    retries: list[str] = dataclasses.field(default_factory=list)
    problems: list[str] = dataclasses.field(default_factory=list)

    def counts(self) -> str:
        return f"{self.passed} passed, {self.failed} failed, {len(self.skips)} skipped"


def lines_of(run: Run) -> list[str]:
    return run.log.read_text("utf-8", "replace").splitlines()


def count_tap(lines: list[str]) -> Result:
    skips = [line for line in lines if re.match(r"(ok|1\.\.0)\b.*# *skip", line, re.I)]
    passed = sum(line.startswith("ok ") and line not in skips for line in lines)
    problems = [line for line in lines if line.startswith("not ok ")]
    result = Result(passed, len(problems), skips, problems=problems)
    ran = sum(line.startswith(("ok ", "not ok ")) for line in lines)
    plans = [int(plan[1]) for line in lines if (plan := re.match(r"1\.\.(\d+)", line))]
    if sum(plans) != ran:
        problems.append(f"{sum(plans)} tests planned, {ran} ran")
    elif not ran and not skips:
        problems.append("it ran no test")
    return result


def judge(run: Run) -> Result:
    lines = lines_of(run)
    result = count_tap(lines) if run.test.tap else Result(passed=int(not run.status))
    result.retries = [line[2:] for line in lines if line.startswith("# retried ")]
    if run.stopped:
        result.problems.append(f"stopped after {run.stopped - run.began:.0f} s")
    if run.status and not result.problems:
        result.problems.append(f"exit status {run.status}")
    if result.problems:
        result.failed = result.failed or 1
    return result


class Report:
    """Prints each result as it comes, appends the times to a file, and sums up at the end."""

    def __init__(self, times: Path) -> None:
        self.total = Result()
        self.runs: list[Run] = []
        self.times = times
        with times.open("a", encoding="utf-8") as text:
            heading = time.strftime("# %F %T")
            print(f"{heading:40} {'wall, s':>9} {'processor, s':>13}  step", file=text)

    def _count(self, name: str, result: Result, remark: str) -> None:
        self.total.passed += result.passed
        self.total.failed += result.failed
        self.total.skips += result.skips
        self.total.retries += [f"{name}: {line}" for line in result.retries]
        self.total.problems += [f"{name}: {line}" for line in result.problems]
        print(f"{'not ok' if result.failed else 'ok'} {name}: {result.counts()}; {remark}")
        for line in result.skips + result.retries + result.problems:
            print("     " + line)

    def cached(self, name: str, result: Result) -> None:
        self._count(name, result, "cached")

    def ran(self, run: Run, result: Result, step: str) -> None:
        self.runs.append(run)
        with self.times.open("a", encoding="utf-8") as times:
            print(f"{run.test.name:40} {run.wall:9.1f} {run.cpu:13.1f}  {step}", file=times)
        lines = lines_of(run)
        last = "" if run.test.tap or not lines else ": " + lines[-1]
        self._count(run.test.name, result,
                    f"{run.wall:.0f} s, {run.cpu:.0f} s of a processor{last}")
        if result.failed:
            for line in lines[-SHOWN:]:
                print("   | " + line)
            # Continuous integration keeps no files. Only the list of all tasks is too long to show.
            for path in run.hangs():
                text = path.read_text("utf-8", "replace").partition("sysrq: Show State")[0]
                print(textwrap.indent(text, "   | "))
            print(f"     see {run.log}")

    def close(self, seconds: float) -> None:
        for line in self.total.retries + self.total.problems:
            print(line)
        if self.runs:
            print(f"The most expensive tests; {self.times} has all:")
        for run in sorted(self.runs, key=lambda run: -run.cpu)[:MOST_EXPENSIVE]:
            print(f"  {run.test.name:32} {run.cpu:5.0f} s of a processor, in {run.wall:.0f} s")
        print(f"took {seconds:.0f} s, {sum(run.cpu for run in self.runs):.0f} s of a processor")
        print(self.total.counts())
