# SPDX-License-Identifier: GPL-2.0
"""One connection to each machine, with agent.sh at its other end. That file has the protocol."""
import contextlib
import json
import os
import re
import secrets
import select
import shlex
import signal
import subprocess
import time
from pathlib import Path
from typing import Callable, Iterable, Mapping, NamedTuple, Optional

from .messages import Failure

# ssh joins its arguments for a shell, and other commands do not. So the only one is "sh", which
# reads this. The agent has a session of its own, to outlive a connection that is killed.
BOOTSTRAP = """{{
sudo=; [ "$(id -u)" = 0 ] || sudo='sudo -n'
[ -z "$sudo" ] || $sudo true || {{ echo 'log in as root, or allow sudo without a password' >&2
exit 1; }}
exec 3<&0
setsid $sudo bash -c 'printf "$1 0  $1"; IFS= read -rd "" -t $2 agent && eval "$agent"' \
pbft-compare {mark} {timeout} "$SSH_CONNECTION" <&3 3<&- &
wait $!; exit; }}
"""
OUTPUT_MAX = 4 << 20    # bytes of one reply; a histogram has less than a twentieth of that
ERRORS_MAX = 2000       # bytes of a machine's errors that are shown
PINGS = 6               # in each timeout
TICK = 0.2              # seconds between two looks at the deadlines and the signals


class Reply(NamedTuple):
    output: str
    status: str
    errors: str


def command(*words: object) -> str:
    return shlex.join(map(str, words))


def plain(errors: str) -> str:
    """With --json, our programs print their errors as JSON too. Return those as sentences."""
    try:
        return " ".join("{program}: {error}".format_map(json.loads(line))
                        for line in errors.splitlines() if line.startswith("{")) or errors
    except (ValueError, KeyError):
        return errors


class Link:
    """The connection to one machine. Nothing here blocks."""

    def __init__(self, name: str, via: list[str], timeout: int) -> None:
        self.name, self.program = name, via[0]
        self.replies: list[Reply] = []
        self.last: Optional[Reply] = None   # the result of the agent's removal
        self.lost = ""                      # why no further reply will come
        self.changed = False                # the machine has been asked to make a directory
        self.heard = time.monotonic()
        # The user's own login says nothing about where this connection arrives.
        env = {key: value for key, value in os.environ.items() if key != "SSH_CONNECTION"}
        try:
            # The new session keeps Ctrl-C from the connection, which the removal reports through.
            self.process = subprocess.Popen([*via, "sh"], stdin=subprocess.PIPE, bufsize=0,
                                            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                            start_new_session=True, env=env)
        except OSError as e:
            raise Failure(f"cannot run {via[0]}: {e.strerror}") from e
        assert self.process.stdin and self.process.stdout and self.process.stderr
        self.stdin, self.stdout = self.process.stdin, self.process.stdout.fileno()
        self.sources = [self.stdout, self.process.stderr.fileno()]
        os.set_blocking(self.stdin.fileno(), False)
        self._mark = secrets.token_hex(16).encode()
        self._input = self._errors = b""
        self.unsent = BOOTSTRAP.format(mark=self._mark.decode(), timeout=timeout).encode()
        self.started = False

    def send(self, request: str) -> None:
        if not self.stdin.closed:
            self.unsent += os.fsencode(request) + b"\0"

    def write(self) -> None:
        try:
            self.unsent = self.unsent[os.write(self.stdin.fileno(), self.unsent):]
        except BrokenPipeError:
            self.hang_up()      # read() finds the reason

    def hang_up(self) -> None:
        self.unsent = b""
        self.stdin.close()

    def read(self, source: int) -> None:
        data = os.read(source, 65536)
        if not data:
            self.sources.remove(source)
        elif source == self.stdout:
            self.heard = time.monotonic()
            self._input += data.replace(b"\0", b"")
            self._parse()
        else:
            self._errors = (self._errors + data)[-ERRORS_MAX:]

    def _parse(self) -> None:
        while self._input.count(self._mark) >= 2:
            output, result, self._input = self._input.split(self._mark, 2)
            status, _, errors = result.decode(errors="replace").strip().partition(" ")
            reply = Reply(output.decode(errors="replace"), status, plain(errors)[:ERRORS_MAX])
            if not self.started:
                # Only now can the first shell no longer read what is meant for the second.
                self.started = True
                self.send(Path(__file__).with_name("agent.sh").read_text("ascii"))
            elif status.startswith("end"):
                self.last = reply
                self.lose("the machine has ended the comparison, after a signal or a long silence")
            else:
                self.replies.append(reply)
        if len(self._input) > OUTPUT_MAX:
            self.lose(f"{self.program} prints without end, instead of running a shell")

    def lose(self, why: str) -> None:
        errors = re.sub(r"\s+", " ", self._errors.decode(errors="replace")).strip()
        self.lost = self.lost or (f"{why}: {errors}" if errors else why)

    def check_silent(self, timeout: int) -> None:
        """Call this if there is nothing to read since process.poll()."""
        if self.process.returncode is not None:
            what = "the connection is lost" if self.started else "cannot get a root shell"
            self.lose(f"{what} ({self.program} has ended with status {self.process.returncode})")
        elif time.monotonic() - self.heard > timeout:
            self.lose(f"no answer for {timeout} s")

    def end(self) -> None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(1 if self.last else 0)
        if self.process.poll() is None:
            with contextlib.suppress(PermissionError, ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
                self.process.wait()


class Links:
    """All connections. While it waits for one machine, it notices the failure of any."""

    def __init__(self, timeout: int, signals: list[int]) -> None:
        """@signals grows when the user interrupts."""
        self.all: list[Link] = []
        self._timeout, self._signals = timeout, signals
        self._pinged = 0.0

    def connect(self, commands: Mapping[str, list[str]]) -> list[str]:
        """Start the agents, and return the problems. The machines that have one are left out."""
        for name, via in commands.items():
            self.all.append(Link(name, via, self._timeout))
        self._wait(lambda: all(x.lost or x.replies for x in self.all), 2 * self._timeout)
        failed = [x for x in self.all if x.lost or not x.replies]
        for link in failed:
            link.end()
            self.all.remove(link)
        for link in self.all:
            link.replies.clear()
        return [f"{x.name}: {x.lost or 'its shell does not start'}" for x in failed]

    def _poll(self) -> None:
        live = [x for x in self.all if not x.lost]
        if time.monotonic() - self._pinged > self._timeout / PINGS:
            self._pinged = time.monotonic()
            for link in live:
                if link.started:
                    link.send("")
        readable, writable, _ = select.select([fd for x in live for fd in x.sources],
                                              [x.stdin for x in live if x.unsent], [], TICK)
        for link in live:
            if link.stdin in writable:
                link.write()
            for source in set(link.sources) & set(readable):
                link.read(source)
            # Look again after poll(), so that the last words of a process are read before its end.
            link.process.poll()
            if not select.select(link.sources, [], [], 0)[0]:
                link.check_silent(self._timeout)

    def _wait(self, done: Callable[[], bool], seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while not self._signals and not done() and time.monotonic() < deadline:
            self._poll()
        if self._signals:
            raise Failure("interrupted")

    def pause(self, seconds: float) -> None:
        self._wait(lambda: False, seconds)

    def attempt(self, requests: Mapping[Link, str],
                seconds: float = 0) -> tuple[dict[Link, str], list[str]]:
        """Run commands at once, which should take @seconds. Return their outputs and problems."""
        def broken() -> list[str]:
            unasked = [(x, r) for x in self.all if len(x.replies) > (x in requests)
                       for r in x.replies if r.status != "0"]
            return ([f"{x.name}: {x.lost}" for x in self.all if x.lost] +
                    [f"{x.name}: {reply.errors}" for x, reply in unasked])

        for link, request in requests.items():
            link.send(request)
        # The programs have timeouts of their own, with better messages. This is for a hung disk.
        limit = seconds + 10 * self._timeout
        self._wait(lambda: bool(broken()) or all(x.replies for x in requests), limit)
        if fatal := broken() or [f"{x.name}: {request.split()[0]} has not ended in {limit:.0f} s"
                                 for x, request in requests.items() if not x.replies]:
            raise Failure(*fatal)
        replies = {x: x.replies.pop() for x in requests}
        return ({x: r.output for x, r in replies.items() if r.status == "0"},
                [f"{x.name}: " + (r.errors or f"{requests[x].split()[0]} has status {r.status}")
                 for x, r in replies.items() if r.status != "0"])

    def run(self, requests: Mapping[Link, str], seconds: float = 0) -> list[str]:
        """Return the outputs in the order of @requests, which all must succeed."""
        outputs, problems = self.attempt(requests, seconds)
        if problems:
            raise Failure(*problems)
        return list(outputs.values())

    def each(self, links: Iterable[Link], *words: object) -> list[str]:
        return self.run(dict.fromkeys(links, command(*words)))

    def close(self) -> list[str]:
        """Let the agents remove what they have made, and say which have not confirmed it."""
        signals = max(1, len(self._signals))
        for link in self.all:
            link.hang_up()
            link.heard = time.monotonic()
        while len(self._signals) <= signals and any(x.started and not x.lost for x in self.all):
            self._poll()
        problems = []
        for link in self.all:
            link.end()
            if link.last and link.last.status != "end0":
                problems.append(f"{link.name}: the removal has failed: {link.last.errors}")
            elif link.changed and not link.last:
                problems.append(f"{link.name} has not confirmed the removal. If it still runs, it "
                                f"cleans up by itself within {self._timeout} s. If it has crashed, "
                                "repeat this command with --clean when it is back")
        return problems
