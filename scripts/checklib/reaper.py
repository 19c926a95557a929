# SPDX-License-Identifier: GPL-2.0
"""reaper.py COMMAND...: run a command, then kill and reap every process that it has left behind.

A parent is charged only the processor time of the children that it has waited for. This program
adopts the command's orphans, such as daemons and VMs, so its own time includes theirs. It passes
SIGTERM on to the command's process group and then to the orphans, and lets them clean up. SIGHUP,
or the end of its parent, kills them.
"""
import contextlib
import ctypes
import os
import signal
import sys
import time

PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36


def children() -> list[int]:
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", "rb") as stat:
            if int(stat.read().rpartition(b")")[2].split()[1]) == os.getpid():
                found.append(int(pid))
    return found


def main() -> int:
    prctl = ctypes.CDLL(None).prctl
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    # Python ignores two signals, and the command would inherit that.
    command = os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ, setpgroup=0,
                              setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))
    stopped = 0

    def stop(received: int, _: object) -> None:
        nonlocal stopped
        stopped = received
        with contextlib.suppress(ProcessLookupError):
            os.killpg(command, signal.SIGTERM if received == signal.SIGTERM else signal.SIGKILL)

    signal.signal(signal.SIGTERM, stop)
    signal.signal(signal.SIGHUP, stop)
    prctl(PR_SET_PDEATHSIG, signal.SIGHUP, 0, 0, 0)
    while (ended := os.wait())[0] != command:
        pass
    with contextlib.suppress(ChildProcessError):
        while stopped:
            os.waitpid(-command, 0)
    # The supervisor of a cluster of VMs has left the group, and so has a command under timeout(1).
    told: set[int] = set()
    with contextlib.suppress(ChildProcessError):
        while stopped == signal.SIGTERM:
            for pid in set(children()) - told:
                os.kill(pid, signal.SIGTERM)
                told.add(pid)
            if not os.waitpid(-1, os.WNOHANG)[0]:
                time.sleep(0.05)
    with contextlib.suppress(ChildProcessError):
        while True:
            if not os.waitpid(-1, os.WNOHANG)[0]:
                for pid in children():
                    os.kill(pid, signal.SIGKILL)
                os.wait()
    status = os.waitstatus_to_exitcode(ended[1])
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main())
