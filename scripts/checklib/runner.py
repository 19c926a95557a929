# SPDX-License-Identifier: GPL-2.0
"""Runs tests from one queue, as many at a time as keep the processors busy.

Most tests sleep for much of their time. So the next one starts whenever fewer tests run than there
are processors, or a processor has just been idle.
"""
import dataclasses
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Iterator

CPUS = os.sched_getaffinity(0)
# These limits bound the load when all sleeping tests wake up together.
MOST_TESTS = 5 * len(CPUS)
MOST_VM_TESTS = 2 * len(CPUS)
VM_TEST_MB = 4096       # no further test with VMs starts if less memory is available
SAMPLE = 0.1            # seconds over which idleness is measured; the kernel counts hundredths
# The seconds between SIGTERM and SIGKILL for a test that must end. They suffice to examine a VM.
GRACE = 60
REAPER = [sys.executable, "-IS", str(Path(__file__).with_name("reaper.py"))]


@dataclasses.dataclass
class Test:
    """A program to run. It passes or fails as a whole unless it prints TAP."""
    name: str
    command: list[str]
    tap: bool = True
    vm: bool = False
    alone: bool = False     # no other test with VMs may run beside it
    exclusive: bool = False     # no other test at all may run beside it
    final_skips: bool = False   # what it skips depends only on its inputs
    inputs: str = ""    # files that it reads besides those of its step, in the same form
    # The seconds after which the test counts as hung. Continuous integration still finishes in time
    # if a test hangs twice, with a sanitizer and without.
    limit: float = 1200


@dataclasses.dataclass
class Run:
    """A test that has started. The fields from status on are set when it has ended."""
    test: Test
    log: Path
    process: "subprocess.Popen[bytes]"
    began: float
    stopped: float = 0      # when it was told to end
    status: int = 0
    wall: float = 0
    cpu: float = 0

    def hangs(self) -> list[Path]:
        """Return the reports on the test's VMs that did not respond."""
        return sorted(self.log.with_suffix(".hangs").glob("*"))


def idle_seconds() -> float:
    """Return for how long our processors have been idle since the boot, in sum."""
    ours = {f"cpu{number}" for number in CPUS}
    rows = (line.split() for line in Path("/proc/stat").read_text("ascii").splitlines())
    ticks = sum(int(row[4]) + int(row[5]) for row in rows if row[0] in ours)
    return ticks / os.sysconf("SC_CLK_TCK")


def available_mb() -> int:
    words = Path("/proc/meminfo").read_text("ascii").split()
    return int(words[words.index("MemAvailable:") + 1]) >> 10


def fits(test: Test, running: list[Test], idle: bool) -> bool:
    """Return whether the test may start beside those that are running."""
    if running and (test.exclusive or running[0].exclusive):
        return False
    vms = [other for other in running if other.vm]
    if test.vm and vms and (test.alone or vms[0].alone or len(vms) >= MOST_VM_TESTS or
                            available_mb() < VM_TEST_MB):
        return False
    # A test that runs alone has several VMs or emulated CPUs, and so work for two processors.
    busy = sum(2 if other.alone else 1 for other in running)
    return busy < len(CPUS) or (idle and len(running) < MOST_TESTS)


class Runner:
    def __init__(self, logs: Path) -> None:
        self.logs = logs
        self.interrupted = False

    def interrupt(self, *_: object) -> None:
        """Handle a signal: end the running tests, and start no more."""
        self.interrupted = True

    def _start(self, test: Test) -> Run:
        path = self.logs / f"{test.name}.log"
        hangs = path.with_suffix(".hangs").absolute()
        shutil.rmtree(hangs, ignore_errors=True)
        with path.open("wb") as log:
            process = subprocess.Popen([*REAPER, *test.command], stdin=subprocess.DEVNULL,
                                       stdout=log, stderr=log, start_new_session=True,
                                       env={**os.environ, "VM_HANGS": str(hangs)})
        return Run(test, path, process, time.monotonic())

    def _has_ended(self, run: Run) -> bool:
        pid, status, usage = os.wait4(run.process.pid, os.WNOHANG)
        now = time.monotonic()
        if pid:
            run.status = run.process.returncode = os.waitstatus_to_exitcode(status)
            run.wall, run.cpu = now - run.began, usage.ru_utime + usage.ru_stime
            # The test may have discarded what scripts/vm/vm said, or was no longer listening.
            with run.log.open("a", encoding="utf-8") as log:
                log.writelines(f"# a VM did not respond: see {path}\n" for path in run.hangs())
        elif run.stopped:
            if now > run.stopped + GRACE:
                os.kill(run.process.pid, signal.SIGHUP)
        elif self.interrupted or now > run.began + run.test.limit:
            run.stopped = now
            os.kill(run.process.pid, signal.SIGTERM)
        return bool(pid)

    def run(self, tests: list[Test]) -> Iterator[Run]:
        """Start the tests in this order, as far as they fit, and yield each when it has ended."""
        queue = list(tests)
        running: list[Run] = []
        idle = False
        while running or (queue and not self.interrupted):
            for test in [] if self.interrupted else list(queue):
                if fits(test, [run.test for run in running], idle):
                    queue.remove(test)
                    running.append(self._start(test))
                    idle = False
            before = idle_seconds()
            time.sleep(SAMPLE)
            idle = idle_seconds() - before > SAMPLE / 3
            for run in list(running):
                if self._has_ended(run):
                    running.remove(run)
                    yield run
