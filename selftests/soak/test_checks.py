# SPDX-License-Identifier: GPL-2.0
"""Give the checks of soak.py the figures of healthy and of faulty runs. Prints TAP."""
import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import soak
from soak import MB, MEAN_VALUE

# For each line of input, allocate 4 MB and free it again, and then leak that line's bytes.
LEAKER = """
import ctypes, sys
libc = ctypes.CDLL(None)
libc.calloc.restype = libc.realloc.restype = ctypes.c_void_p
for line in sys.stdin:
    libc.free(ctypes.c_void_p(libc.realloc(ctypes.c_void_p(libc.calloc(1000, 1000)), 4000000)))
    for _ in range(int(line) // 1000):
        libc.malloc(1000)
    print(flush=True)
"""


class Run(soak.Soak):
    """A run without a cluster, whose time passes only in pause()."""

    def __init__(self, rate: int = 300, kind: str = "heap",
                 extra: Callable[[int], int] = lambda at: 0, view_change_at: int = 0) -> None:
        self.options = argparse.Namespace(rate=rate, size=2)
        self.kind, self.extra, self.view_change_at = kind, extra, view_change_at
        self.clock, self.samples, self.running, self.failed = 0, [], set(), list[str]()

    def now(self) -> float:
        return self.clock

    def pause(self, seconds: float) -> None:
        for at in range(self.clock, self.clock + int(seconds), soak.SAMPLE_EVERY):
            self.samples.append(soak.Sample(at, {}, {}, {}, {}, {}, {}))
            getattr(self.samples[-1], self.kind).update(m0=75 * MB, m1=75 * MB + self.extra(at))
        self.clock += int(seconds)

    def seconds(self) -> list[list[int]]:
        return [[self.options.rate, 0]] * self.clock

    def view_changes(self) -> int:
        return 7 + (self.clock > self.view_change_at > 0)

    def report(self, passed: bool, text: str) -> None:
        self.failed += [text] * (not passed)

    def undisturbed(self) -> str:
        """Return the text of the checks that fail."""
        self.check_undisturbed(180)
        return "\n".join(self.failed)


def passes_return(away: float, took: float) -> bool:
    run = Run()
    run.check_return(away, took)
    return not run.failed


def passes_freed(left: int) -> bool:
    """The kernel keeps so many bytes after a run that has written 4.1 MB."""
    run = Run(rate=5)
    run.pause(200)
    soak.FREED_WITHIN, soak.kernel_memory = 0, lambda: 50 * MB + left
    run.check_freed(50 * MB)
    return not run.failed


def counted_leak(size: int) -> int:
    """Return the growth that heap.so reports for a process that leaks so many bytes."""
    floors = []
    with tempfile.NamedTemporaryFile() as file, subprocess.Popen(
            [sys.executable, "-c", LEAKER], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            env={**os.environ, **soak.counting_heap(Path(file.name))}, bufsize=0) as process:
        assert process.stdin and process.stdout
        for leak in 0, 0, size, 0:
            process.stdin.write(b"%d\n" % leak)
            process.stdout.readline()
            floors.append(soak.lowest_heap(Path(file.name)))
    return floors[3] - floors[1]


def cases() -> Iterator[tuple[bool, str]]:
    yield not Run().undisturbed(), "a steady run passes"
    for leak in 400, soak.LEAK["heap"] * 11 // 10:
        yield ("leak in the heap" in Run(extra=lambda at: at * 300 * leak).undisturbed(),
               f"a daemon that leaks {leak} bytes for each write fails")
    yield ("leak in the module" in Run(5, "module", lambda at: at * 5 * MEAN_VALUE).undisturbed(),
           "a kernel replica that keeps the values fails")
    yield (not Run(extra=lambda at: at % 15 * MB).undisturbed(),
           "memory that each checkpoint frees is no leak")
    yield (not Run(extra=lambda at: (at > 80) * 30 * MB).undisturbed(),
           "a buffer that is enlarged once is no leak")
    yield (bool(Run(extra=lambda at: at * 300 * 400 - (at > 80) * 30 * MB).undisturbed()),
           "a buffer that is freed hides no leak")
    yield ("state" in Run(300, "state", lambda at: at * 300 * MEAN_VALUE).undisturbed(),
           "history that is not purged fails")
    yield "view" in Run(view_change_at=100).undisturbed(), "a view change fails"
    yield passes_return(60, 59), "a replica that returns faster than it was away passes"
    yield not passes_return(60, 61), "one that needs longer fails"
    yield passes_freed(MB), "a kernel that keeps a few pages passes"
    yield not passes_freed(4 * MB), "one that keeps a copy of the values fails"
    yield abs(counted_leak(0)) < 5000, "heap.so does not count what a process has freed"
    yield abs(counted_leak(100000) - 100000) < 5000, "it counts what a process has leaked"


def main() -> int:
    results = list(cases())
    for number, (passed, text) in enumerate(results, 1):
        print(f"{'ok' if passed else 'not ok'} {number} - {text}")
    print(f"1..{len(results)}")
    return int(not all(passed for passed, _ in results))


if __name__ == "__main__":
    sys.exit(main())
