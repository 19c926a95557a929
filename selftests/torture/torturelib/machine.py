# SPDX-License-Identifier: GPL-2.0
"""One machine of the cluster: its files, and the pbftd that runs on it."""
import contextlib
import json
import os
import random
import shlex
import shutil
import signal
import socket
import subprocess
import time
from pathlib import Path
from typing import Any, Optional

from . import injector
from .common import FIRST_MACHINE_HOST, HELPERS, PORT, PROGRAMS, Failure

RESTART_DELAY = 0.3
METRICS_PORT = 9100
PROBE_SECONDS = 10
SCRAPE_SECONDS = 0.5


def _await_session(leader: int) -> None:
    """Wait for a killed daemon's children, as systemd does. A new one still has its sockets."""
    def is_member(stat: Path) -> bool:
        with contextlib.suppress(OSError):
            state, _, _, session = stat.read_text().rpartition(")")[2].split()[:4]
            return state != "Z" and int(session) == leader
        return False

    while any(map(is_member, Path("/proc").glob("[0-9]*/stat"))):
        time.sleep(0.01)


class Machine:
    """One machine. Its number is fixed, but its replica id may change with the membership."""

    def __init__(self, number: int, rng: random.Random) -> None:
        self.name = f"m{number}"
        self.host = FIRST_MACHINE_HOST + number
        self.address = f"127.0.0.{self.host}"
        self.endpoint = f"{self.address}:{PORT}"
        self.key = Path(f"keys/replica-{number}.key")
        self.conf, self.db, self.journal, self.log = (
            Path(f"{self.name}.{suffix}") for suffix in ("conf", "db", "journal", "log"))
        self.injector = injector.create(Path(f"{self.name}.inject"))
        self.programs = PROGRAMS
        self.in_kernel = False
        self.options: list[str] = []
        self.byzantine = False      # it has been Byzantine, so its digests are not checked
        self.forger = ""            # a Byzantine build of pbftd to run from the next start on
        self.paused = False
        self.retired = False        # another machine has replaced it, so it never starts again
        self.starts = 0
        self._command: list[str] = []           # the arguments that pbftctl join has printed
        self._join_with: list[str] = []
        self._rng = rng
        self._process: Optional[subprocess.Popen[bytes]] = None
        self._started = 0.0
        self._terminating = False
        self._injected_at_start = 0

    def __str__(self) -> str:
        return self.name

    @property
    def running(self) -> bool:
        return self._process is not None

    def join(self, bundle: Path, *options: str) -> None:
        """Give the machine this bundle, in place of all earlier files. It joins when it starts."""
        shutil.rmtree(self.name, ignore_errors=True)
        self._join_with = ["join", str(shutil.copy(bundle, f"{self}.bundle")), *options,
                           "--dir", self.name, "--name", self.name]
        self._command = []
        self.conf, self.key, self.db, self.journal = (
            Path(self.name, self.name + end) for end in (".conf", ".key", "/db", "/journal"))

    def _join(self) -> None:
        done = self._pbftctl(*self._join_with, *([] if self.in_kernel else ["--userspace"]))
        if done.returncode:
            raise Failure(f"{self} cannot join: {done.stderr.decode(errors='replace').strip()}")
        self._command = shlex.split(done.stdout.decode())[1:]

    def _command_line(self, genesis: bool) -> list[str]:
        daemon = str(HELPERS / self.forger if self.forger else self.programs / "pbftd")
        if not self._join_with:
            return [daemon, *(["-i", self.name] if self.in_kernel else ["--userspace"]),
                    "-c", str(self.conf), "-k", str(self.key), "--db", str(self.db),
                    "--journal", str(self.journal), "--journal-size", "16M",
                    *(["--genesis"] if genesis else [])]
        current = self.programs == PROGRAMS
        if current and not self.in_kernel and not self.forger:
            if genesis:
                self._join()
            return [str(PROGRAMS / "pbftctl"), *self._join_with, "--run", "--"]
        # A tool for configuration management joins at each start.
        if not self._command or (current and self._rng.random() < 0.5):
            self._join()
        return [daemon, *self._command]

    def start(self, genesis: bool = False) -> None:
        if self.retired:
            return
        self.starts += 1
        self.injector.seed = self._rng.getrandbits(63)
        self.spawn([*self._command_line(genesis), *self.options,
                    "--metrics", f"{self.address}:{METRICS_PORT}"],
                   LD_PRELOAD=str(HELPERS / "torture-inject.so"),
                   TORTURE_CONTROL=self.injector.path)

    def set_forger(self, program: str) -> None:
        """Restart with this Byzantine build of pbftd, or with the real one if program is empty."""
        self.forger = program
        if self.running and not self.paused:
            self.kill()
            self.start()

    def spawn(self, argv: list[str], **environment: str) -> None:
        self._started = time.monotonic()
        self._terminating = False
        self._injected_at_start = self.injector.injected
        with self.log.open("a") as log:
            print(f"--- {self._started:.3f}", *argv, file=log, flush=True)
            self._process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log,
                                             stderr=log, env={**os.environ, **environment},
                                             start_new_session=True)

    def send_signal(self, number: signal.Signals) -> None:
        if self._process:
            self._process.send_signal(number)

    def pause(self, paused: bool) -> None:
        self.paused = paused
        self.send_signal(signal.SIGSTOP if paused else signal.SIGCONT)

    def terminate(self) -> None:
        self._terminating = True
        self.send_signal(signal.SIGTERM)

    def has_exited(self) -> bool:
        return self._process is None or self._process.poll() is not None

    def kill(self) -> None:
        """Simulate a crash: kill the daemon, and delete a kernel replica's instance, too."""
        if self._process:
            self._process.kill()
            self._process.wait()
            _await_session(self._process.pid)
            self._process = None
        if self.in_kernel:
            self._pbftctl("del", self.name)

    def retire(self) -> None:
        self.retired = True
        self.kill()
        self.wipe(database=False, journal=True)

    def wipe(self, database: bool, journal: bool) -> None:
        if database:
            shutil.rmtree(self.db, ignore_errors=True)
        if journal:
            self.journal.unlink(missing_ok=True)

    def has_received_error(self) -> bool:
        """Has an error been injected since the daemon started?"""
        return bool(self.injector.injected > self._injected_at_start)

    def supervise(self) -> None:
        """Restart a daemon that an injected error has stopped, as a service manager would.

        A daemon must not exit for any other reason, and must never crash.
        """
        if not self._process or self._process.poll() is None:
            return
        status = self._process.returncode
        if self._terminating and status in (0, -signal.SIGTERM):
            return
        if status < 0:
            raise Failure(f"pbftd on {self} crashed with {signal.Signals(-status).name}")
        if not self.has_received_error():
            last = self.log.read_text(errors="replace").splitlines()[-1]
            raise Failure(f"pbftd on {self} exited with status {status} without a fault: {last}")
        if time.monotonic() > self._started + RESTART_DELAY:
            self.start()

    def status(self) -> dict[str, Any]:
        """Return what pbftctl show reports, or nothing if the replica does not answer."""
        done = self._pbftctl("show", self.name if self.in_kernel else f"./{self.db}", "--json")
        return {} if done.returncode else dict(json.loads(done.stdout)[0])

    def _get(self, path: str, seconds: float) -> tuple[bool, str]:
        """Return whether the daemon has served this page, and the page or the error."""
        try:
            with socket.socket() as probe:
                probe.settimeout(seconds)
                probe.connect((self.address, METRICS_PORT))
                probe.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
                head, _, body = probe.makefile("rb").read().partition(b"\r\n\r\n")
        except OSError as error:
            return False, str(error)
        return head.split()[1:2] == [b"200"], body.decode(errors="replace")

    def why_not_ready(self) -> str:
        """Ask /readyz. Return nothing if the replica is ready, and otherwise the reason."""
        ready, text = self._get("/readyz", PROBE_SECONDS)
        return "" if ready else text.strip() or "no answer"

    def metrics(self) -> str:
        """Return the page of metrics, or nothing if the daemon does not serve it soon."""
        if not self.running or self.paused:
            return ""
        served, page = self._get("/metrics", SCRAPE_SECONDS)
        return page if served else ""

    def _pbftctl(self, *arguments: str) -> "subprocess.CompletedProcess[bytes]":
        return subprocess.run([str(self.programs / "pbftctl"), *arguments], capture_output=True,
                              check=False)
