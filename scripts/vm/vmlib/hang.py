# SPDX-License-Identifier: GPL-2.0
"""Finds out why a guest hangs, and saves that in a report.

QEMU's monitor gives the registers, whatever state the guest is in. The kernel's own account needs
an interrupt: SysRq is a break on the serial console, followed by a key. Both channels are FIFOs
beside the console's log, because the path of a socket may have only 107 bytes.
"""

import contextlib
import fcntl
import json
import os
import re
import select
import time
from typing import Iterator, TextIO

from . import splat
from .common import VM_DIR

REPORTS = os.path.abspath(os.environ.get("VM_HANGS") or os.path.join(VM_DIR, "hangs"))
SILENCE = 10    # seconds without any output, after which QEMU or the kernel counts as deaf
LIMIT = 45      # seconds for a whole examination; scripts/checklib/runner.py allows for that

# Debian's default mask excludes the keys that we need. With the other two options, an NMI makes
# the kernel print the stack of every processor.
APPEND = "sysrq_always_enabled unknown_nmi_panic panic_print=0x40"
# The kernel announces each key before it acts, and takes the next one only when it has finished.
# The stacks are hidden at the guests' log level, so the first key raises it and the last resets it.
SYSRQ = (("8", "Loglevel set to 8"), ("l", "sysrq: Show backtrace"), ("w", "sysrq: Show Blocked"),
         ("t", "sysrq: Show State"), ("5", "Loglevel set to 5"))


def qemu_options(console: str) -> list[str]:
    """Create the FIFOs, and return the options for the monitor and the first serial port."""
    for suffix in ".monitor.in", ".monitor.out", ".serial.in":
        with contextlib.suppress(FileExistsError):
            os.mkfifo(console + suffix, 0o600)
    with contextlib.suppress(FileExistsError):
        os.symlink(os.devnull, console + ".serial.out")
    return ["-chardev", f"pipe,id=monitor,path={console}.monitor", "-mon", "monitor,mode=control",
            "-chardev", f"pipe,id=console,path={console}.serial,logfile={console},logappend=on",
            "-serial", "chardev:console"]


def _open_at_once(path: str, _flags: int) -> int:
    """Open a FIFO at both ends, so that neither this call nor a write depends on QEMU's life."""
    return os.open(path, os.O_RDWR | os.O_NONBLOCK | os.O_CLOEXEC)


class _Guest:
    """The channels to one QEMU. Its methods raise OSError if that does not answer."""

    def __init__(self, console: str, files: contextlib.ExitStack) -> None:
        self._commands, self._answers, self._keys = (
            files.enter_context(open(console + suffix, mode, buffering=0, opener=_open_at_once))
            for suffix, mode in ((".monitor.in", "wb"), (".monitor.out", "rb"),
                                 (".serial.in", "wb")))
        fcntl.flock(self._commands, fcntl.LOCK_EX)      # one examination at a time
        self._log = files.enter_context(open(console, "rb"))
        self._log.seek(0, os.SEEK_END)
        self._deadline = time.monotonic() + LIMIT

    def ask(self, command: str, arguments: dict[str, object] | None = None) -> str:
        """Run a QMP command, and return its result as text. An error is a result too."""
        tag = os.urandom(8).hex()
        request = {"execute": command, "arguments": arguments or {}, "id": tag}
        self._commands.write(json.dumps(request).encode())
        data = b""
        while not (line := re.search(rb"(?m)^.*%s.*\n" % tag.encode(), data)):
            if not select.select([self._answers], [], [], SILENCE)[0]:
                raise OSError(f"QEMU's monitor does not answer {command}")
            data += self._answers.read(65536)
        answer = json.loads(line[0])
        return str(answer.get("return", answer.get("error"))).replace("\r", "")

    def info(self, what: str, cpu: int = 0) -> str:
        return self.ask("human-monitor-command", {"command-line": f"info {what}", "cpu-index": cpu})

    def press(self, key: str) -> None:
        # The key must follow within five seconds, which pass at once in an idle guest with icount.
        self.ask("stop")
        self.ask("chardev-send-break", {"id": "console"})
        self._keys.write(key.encode())
        self.ask("cont")

    def copy_console(self, report: TextIO, until: str) -> bool:
        """Copy the kernel's output to the report. Return whether the text has appeared in it."""
        seen, heard = "", time.monotonic()
        while until not in seen:
            if time.monotonic() > min(heard + SILENCE, self._deadline):
                return False
            time.sleep(0.05)
            if new := self._log.read().decode(errors="replace").replace("\r", ""):
                report.write(new)
                seen, heard = seen[-len(until):] + new, time.monotonic()
        return True


@contextlib.contextmanager
def _marked(console: str) -> Iterator[None]:
    """Mark what the kernel prints at our request, so that it does not count as a complaint."""
    with open(console, "a", encoding="utf-8", buffering=1) as log:
        print("\n" + splat.EXAMINATION_BEGINS, file=log)
        try:
            yield
        finally:
            print("\n" + splat.EXAMINATION_ENDS, file=log)


def _save_processors(guest: _Guest, report: TextIO) -> None:
    report.write("\n## Registers\n" + guest.info("registers -a"))
    for cpu in range(guest.info("cpus").count("CPU #")):
        report.write(f"\n## Timer and pending interrupts of processor {cpu}\n")
        report.write(guest.info("lapic", cpu))


def _save_stacks(guest: _Guest, report: TextIO, last: bool) -> None:
    report.write("\n## SysRq l, w and t\n")
    for key, announcement in SYSRQ:
        guest.press(key)
        if not guest.copy_console(report, announcement):
            break
    else:
        return
    report.write(f"\nThe kernel has not answered SysRq {key}.\n")
    if last:
        report.write("\n## NMI\n")
        guest.ask("inject-nmi")
        guest.copy_console(report, "Kernel Offset")


def examine(console: str, name: str, *, last: bool = True) -> str:
    """Examine the guest that has this console, and return a line that says where the report is.

    last says that the guest is about to be ended. A kernel that ignores SysRq is then made to
    panic, which works even if it has disabled interrupts.
    """
    with contextlib.ExitStack() as files:
        try:
            guest = _Guest(console, files)
            os.makedirs(REPORTS, exist_ok=True)
            path = os.path.join(REPORTS, f"{time.strftime('%F-%H%M%S')}-{os.getpid()}-{name}.txt")
            report = files.enter_context(open(path, "a", encoding="utf-8", buffering=1))
        except OSError as err:
            return f"{name} cannot be examined: {err}"
        try:
            guest.ask("qmp_capabilities")
            _save_processors(guest, report)
            with _marked(console):
                _save_stacks(guest, report, last)
        except OSError as err:
            report.write(f"\n{err}\n")
    return f"the registers and stacks of {name} are in {path}"
