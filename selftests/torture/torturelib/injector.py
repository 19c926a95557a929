# SPDX-License-Identifier: GPL-2.0
"""The shared memory through which the test tells inject.c, in a daemon, which faults to inject.

Shell tests run "injector.py FILE [FIELD=NUMBER...]", which ends all other faults of that file.
"""
import ctypes
import mmap
import sys
from pathlib import Path

ALWAYS = 1_000_000      # rates are in parts per million
CUT_AFTER_REQUEST, CUT = 1, 2   # values of Injector.cut
DELAYS = ("flush_ms", "slowdown", "proposal_ms", "intake_ms", "intake_grows", "intake_client",
          "reply_ms", "reply_loss")


class Injector(ctypes.Structure):
    path: str       # the value of TORTURE_CONTROL for a process that is to obey it
    _fields_ = [*((name, ctypes.c_int64) for name in (
        "seed", "clock_offset", "disk_errno", "disk_rate", "alloc_rate", "stale_rate",
        "injected", "cut", *DELAYS, "delayed")), ("loss", ctypes.c_int64 * 128)]

    def delay(self, **fields: int) -> None:
        """Set these fields of DELAYS, and clear the others."""
        for name in reversed(DELAYS):
            setattr(self, name, fields.pop(name, 0))
        if fields:
            raise ValueError(f"there is no delay {', '.join(fields)}")


def create(path: Path) -> Injector:
    """Clear the file without truncating it, because a daemon may have mapped it."""
    path.touch()
    with path.open("r+b", buffering=0) as file:
        file.write(bytes(ctypes.sizeof(Injector)))
        injector = Injector.from_buffer(mmap.mmap(file.fileno(), 0))
    injector.path = str(path)
    return injector


if __name__ == "__main__":
    create(Path(sys.argv[1])).delay(**{name: int(value) for name, value in
                                       (word.split("=") for word in sys.argv[2:])})
