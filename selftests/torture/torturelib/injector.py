# SPDX-License-Identifier: GPL-2.0
"""The shared memory through which the test tells inject.c, in a daemon, which faults to inject."""
import ctypes
import mmap
from pathlib import Path

ALWAYS = 1_000_000      # rates are in parts per million
CUT_AFTER_REQUEST, CUT = 1, 2   # values of Injector.cut


class Injector(ctypes.Structure):
    path: str       # the value of TORTURE_CONTROL for a process that is to obey it
    _fields_ = [*((name, ctypes.c_int64) for name in (
        "seed", "clock_offset", "disk_errno", "disk_rate", "alloc_rate", "stale_rate",
        "injected", "cut")), ("loss", ctypes.c_int64 * 32)]


def create(path: Path) -> Injector:
    path.write_bytes(bytes(ctypes.sizeof(Injector)))
    with path.open("r+b") as file:
        injector = Injector.from_buffer(mmap.mmap(file.fileno(), 0))
    injector.path = str(path)
    return injector
