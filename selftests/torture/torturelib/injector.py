# SPDX-License-Identifier: GPL-2.0
"""The shared memory through which the test tells inject.c, in a daemon, which faults to inject."""
import ctypes
import mmap
from pathlib import Path

ALWAYS = 1_000_000      # rates are in parts per million


class Injector(ctypes.Structure):
    _fields_ = [*((name, ctypes.c_int64) for name in (
        "seed", "clock_offset", "disk_errno", "disk_rate", "alloc_rate", "stale_rate",
        "injected")), ("loss", ctypes.c_int64 * 32)]


def create(path: Path) -> Injector:
    path.write_bytes(bytes(ctypes.sizeof(Injector)))
    with path.open("r+b") as file:
        return Injector.from_buffer(mmap.mmap(file.fileno(), 0))
