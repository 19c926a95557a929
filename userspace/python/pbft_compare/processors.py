# SPDX-License-Identifier: GPL-2.0
"""The processor time of a whole machine.

The module works in softirqs and work items, which belong to no process. The busy columns of
/proc/stat miss much of that too: most kernels sample them at the timer's tick, which stops on an
idle processor. But the idle time is measured by the clock, and ends with each interrupt. So the
time that counts here is all that is not idle.
"""
from typing import NamedTuple

USER_HZ = 100


class Sample(NamedTuple):
    """Times are in seconds."""
    clock: float
    online: int
    idle: float
    stolen: float

    @staticmethod
    def parse(text: str) -> "Sample":
        """Read the answer to the request "processors"."""
        clock, total, *each = text.strip().splitlines()
        idle, iowait, _, _, steal = map(int, total.split()[4:9])
        return Sample(float(clock), len(each), (idle + iowait) / USER_HZ, steal / USER_HZ)

    def busy_since(self, before: "Sample") -> float:
        return max(0, (self.clock - before.clock) * self.online - (self.idle - before.idle))
