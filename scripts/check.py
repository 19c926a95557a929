#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Install what the tests need, build them, and run them in parallel.

usage: scripts/check.py [--resume] [WORD...]

A word is a step, a single test such as unit-core, user-first-steps or kselftest-basic, or one of
the following. The last two must stand alone.

  check   the steps that a change usually breaks; this is the default
  ci      the further steps of continuous integration
  all     every step whose tests no other step has, with --resume
  quick   what a developer runs before each commit
  list    print the steps, and run nothing

With --resume, a test that has passed with the same inputs is reported as cached, unless ALL=1 is in
the environment. Each test's output goes to build/check/TEST.log, and its times are appended to
times.txt there. TAP lines are counted; a test that prints none counts as one. The last line of the
output is "N passed, N failed, N skipped".
"""
import dataclasses
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True

from checklib import memory, steps                  # noqa: E402
from checklib.report import Report, Result, judge   # noqa: E402
from checklib.runner import Runner, Test            # noqa: E402
from checklib.steps import STEPS, Step              # noqa: E402

LOGS = Path(steps.B, "check")
SLOW_LIMIT = 6 * 3600   # seconds after which a test that only check-all runs counts as hung
PREPARE_LIMIT = 3600    # the same for the installation of packages, and for the build

Selection = list[tuple[Step, list[Test]]]


def select_quick() -> Selection:
    os.environ.update(steps.QUICK_ENVIRONMENT)
    return [(step, [test for test in step.tests() if not steps.cost(test.name).seconds])
            for step in (steps.QUICK_LINT, *(s for s in STEPS if s.name in steps.QUICK_STEPS))]


def select(words: list[str]) -> Selection:
    """Return the steps that these words name, each with the tests that they name."""
    if words == ["quick"]:
        return select_quick()
    names = set(words) - {steps.CHECK, steps.CI, steps.ALL, *(step.name for step in STEPS)}
    selection = []
    for step in STEPS:
        everything = steps.ALL in words and not step.replaced
        if everything or {step.name, step.tier} & (set(words) - {steps.ALL}):
            selection.append((step, step.tests()))
        elif names and (tests := [test for test in step.tests() if test.name in names]):
            selection.append((step, tests))
    if unknown := names - {test.name for _, tests in selection for test in tests}:
        print(f"check: no such step or test: {' '.join(sorted(unknown))}; "
              f"the steps are {' '.join(step.name for step in STEPS)}", file=sys.stderr)
        sys.exit(2)
    return selection


@functools.cache
def output_of(command: str) -> str:
    return subprocess.run(command, shell=True, capture_output=True, text=True, check=False).stdout


def key_of(step: Step, test: Test) -> str:
    """Return the digest of all that the test's result depends on."""
    texts = [test.name, *test.command, output_of(step.versions),
             output_of(f"scripts/deps.sh --versions {step.packages}"),
             *(os.environ.get(name, "") for name in steps.ENVIRONMENT)]
    inputs = f"{step.inputs}|{test.inputs}" if test.inputs else step.inputs
    return memory.digest(texts, filter(re.compile(inputs).match, tree_files()))


tree_files = functools.cache(memory.tree_files)


class Check:
    def __init__(self, resume: bool) -> None:
        self.resume = resume
        self.runner = Runner(LOGS)
        self.report = Report(LOGS / "times.txt")

    def prepare(self, name: str, script: str, words: list[str]) -> bool:
        """Run a script on which all tests depend, and return whether it has succeeded."""
        arguments = list(dict.fromkeys(" ".join(words).split()))
        test = Test(name, [script, *arguments], tap=False, limit=PREPARE_LIMIT)
        for run in self.runner.run([test] * bool(arguments)):
            self.report.ran(run, judge(run), name)
        return not self.report.total.failed and not self.runner.interrupted

    def is_cached(self, test: Test, key: str) -> bool:
        """Report the test as cached, if it need not run again. One that has skipped a check
        must, because what it lacked may have arrived.
        """
        known = memory.recall(key) if self.resume else None
        result = Result(**json.loads(known or "{}"))
        if result.failed or not result.passed or (result.skips and not test.final_skips):
            return False
        self.report.cached(test.name, result)
        return True

    def run(self, selection: Selection) -> None:
        # On other systems than Debian, the user has to provide the packages.
        packages = [step.packages for step, _ in selection if shutil.which("dpkg-query")]
        if not self.prepare("deps", "scripts/deps.sh", packages):
            return
        due: dict[str, tuple[Step, Test, str]] = {}
        for step, tests in selection:
            for test in tests:
                key = key_of(step, test)
                if not self.is_cached(test, key):
                    test.limit = SLOW_LIMIT if step.tier == steps.ALL else test.limit
                    due[test.name] = step, test, key
        builds = [step.builds for step, tests in selection
                  if not tests or any(test.name in due for test in tests)]
        if not self.prepare("build", "scripts/build-clean.sh", builds):
            return
        # The tests that exclude others come first, and then the longest, so that at the end many
        # short ones keep all processors busy.
        queue = sorted((test for _, test, _ in due.values()),
                       key=lambda test: (not test.exclusive, not test.alone,
                                         -steps.cost(test.name).seconds))
        for run in self.runner.run(queue):
            step, test, key = due[run.test.name]
            result = judge(run)
            if not result.failed and json.loads(memory.recall(key) or "{}").get("failed"):
                result.retries.append("passed only when repeated; it has failed with these inputs")
            self.report.ran(run, result, step.name)
            # If a file was edited meanwhile, the test may have seen either version.
            if not self.runner.interrupted and key == key_of(step, test):
                memory.remember(key, json.dumps(dataclasses.asdict(result)))


def main() -> int:
    began = time.monotonic()
    os.chdir(Path(__file__).resolve().parents[1])
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    sys.stdout.reconfigure(line_buffering=True)     # type: ignore[attr-defined]
    words = [word for word in sys.argv[1:] if word != "--resume"] or [steps.CHECK]
    if {"-h", "--help"} & set(words):
        print(__doc__)
        return 0
    if words == ["list"]:
        for step in STEPS:
            print(f"{step.name:16} {step.tier:6} {step.summary}")
        return 0
    selection = select(words)
    LOGS.mkdir(parents=True, exist_ok=True)
    memory.forget_unused()
    check = Check(("--resume" in sys.argv or steps.ALL in words) and not os.environ.get("ALL"))
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, check.runner.interrupt)
    check.run(selection)
    if words == [steps.CHECK]:
        print("`make static` runs the linters, and `make check-all` the further steps that "
              "`make check STEPS=list` describes.")
    check.report.close(time.monotonic() - began)
    return 1 if check.report.total.failed or check.runner.interrupted else 0


if __name__ == "__main__":
    sys.exit(main())
