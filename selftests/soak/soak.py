#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Run the cluster of pbftctl init with a large state and Kubernetes' load: `make soak`.

The cluster goes through a rolling restart, a power cut, a wiped disk and a replacement, and then
runs undisturbed for at least a third of the time. Prints TAP.
selftests/soak/README describes the checks.
"""
import argparse
import mmap
import os
import random
import re
import shutil
import signal
import socket
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path += [str(HERE.parent / "bench"), str(HERE.parent / "torture")]

from joined import Joined, go_program                   # noqa: E402
from local import BUILD, Failed, run                    # noqa: E402
from torturelib.common import python_files              # noqa: E402

MB = 10**6
RETAIN = 15             # seconds of history
RATE = 300              # writes a second, by default
MEAN_VALUE = 2100       # bytes
# These sizes move in large steps, so less growth is no sign of a leak.
LEAST_GROWTH = {"resident": 8 * MB, "files": 2 * MB, "pages": 2 * MB, "state": MB}
# The bytes for each write by which the memory in use may grow. A daemon that has been restarted
# still enlarges its buffers for some minutes, by up to a third of that.
LEAK = {"heap": 200, "module": 500}
PARTS = 12              # of the undisturbed time, each of which lasts at least RETAIN
PATIENCE = 900          # seconds after which a step counts as stuck
FREED_WITHIN = 30       # seconds, because the kernel defers some of that work
SAMPLE_EVERY, PRINT_EVERY = 3, 30       # seconds
# Emulated machines are slow, and their journals are in memory.
SLOW = ["--set=Timeout=4s", "--set=Window=32", "--set=CheckpointInterval=16"]
# A program that listens on NEAR is reached as FAR, over the link of wan-link.c.
NEAR, FAR = "10.8.0.1", "10.8.0.2"


class Sample(NamedTuple):
    at: float
    heap: dict[str, int]        # the fewest bytes in use since the last sample, by process
    # Bytes of the database's file, and those in use, because free pages would hide a leak for a
    # while. Only the largest counts: a replica that has fetched the state has dense pages and few
    # free ones, and is on its way to that size.
    files: dict[str, int]
    pages: dict[str, int]
    state: dict[str, int]       # bytes of keys, values and history
    resident: dict[str, int] = {}       # bytes that no file backs, by process
    module: dict[str, int] = {}         # bytes of requests and batches, by kernel replica


def counting_heap(file: Path) -> dict[str, str]:
    """Return the environment in which a process keeps the figures of heap.c in this file."""
    return {"LD_PRELOAD": f"{BUILD}/bin/heap.so {os.environ.get('LD_PRELOAD', '')}",
            "HEAP_FILE": str(file)}


def lowest_heap(file: Path) -> int:
    """Return the fewest bytes that the process has had in use since the last call."""
    with open(file, "r+b") as opened, mmap.mmap(opened.fileno(), 0) as shared:
        with memoryview(shared).cast("q") as figures:
            lowest, figures[1] = min(figures), sys.maxsize
    return int(lowest)


def anonymous_memory(pid: int) -> int:
    return int(Path(f"/proc/{pid}/status").read_text().partition("RssAnon:")[2].split()[0]) * 1024


def kernel_memory() -> int:
    """Return the bytes that the kernel has allocated for all purposes, and cannot reclaim."""
    lines = map(str.split, Path("/proc/meminfo").read_text().splitlines())
    return sum(int(line[1]) * 1024 for line in lines if line[0] in ("SUnreclaim:", "VmallocUsed:"))


def used_pages(db: Path) -> int:
    lines = run(["mdb_stat", "-ef", db]).splitlines()
    found = dict(line.strip().split(": ") for line in lines if ": " in line)
    return (int(found["Number of pages used"]) - int(found["Free pages"])) * int(found["Page size"])


class Soak:
    def __init__(self, stack: ExitStack, options: argparse.Namespace) -> None:
        self.options, self.began, self.tests, self.failures = options, time.monotonic(), 0, 0
        self.cluster = Joined(stack, options.dir, SLOW if options.kernel else [],
                              kernel=options.kernel, retain=f"{RETAIN}s",
                              host=FAR if options.delay else "127.0.0.1")
        self.cluster.options = lambda i: (["--journal-size=32M"] * options.kernel +
                                          [f"--listen={NEAR}"] * bool(options.delay))
        self.cluster.environment = lambda i: counting_heap(self.heap_file(f"m{i}"))
        self.running = {0, 1, 2, 3}
        self.samples: list[Sample] = []
        self.printed = 0
        self.views: dict[int, int] = {}     # the highest view of each epoch
        self.logs = ""          # of the daemons that have ended

    # ---- observing

    def now(self) -> float:
        return time.monotonic() - self.began

    def report(self, passed: bool, text: str) -> None:
        self.tests, self.failures = self.tests + 1, self.failures + (not passed)
        print(f"{'ok' if passed else 'not ok'} {self.tests} - {text}", flush=True)

    def heap_file(self, process: str) -> Path:
        return Path(self.cluster.dir / f"heap-{process}")

    def log(self, name: str) -> str:
        return str((self.cluster.dir / name).read_text(errors="replace"))

    def seconds(self) -> list[list[int]]:
        """Return the writes, the longest wait and the state's size of each second of the load."""
        return [list(map(int, line.split()[1:])) for line in self.log("load").split("\n")[:-1]
                if line.startswith("second ")]

    def statuses(self) -> dict[int, dict[str, Any]]:
        """Ask the running replicas. One that is starting, or that stands by, does not answer."""
        found = {}
        for i in sorted(self.running):
            with suppress(Failed):
                found[i] = self.cluster.status(i)
                epoch = found[i]["config"]["epoch"]
                self.views[epoch] = max(self.views.get(epoch, 0), found[i]["view"])
        return found

    def view_changes(self) -> int:
        self.statuses()
        return sum(self.views.values())

    def sample(self) -> None:
        cluster, new = self.cluster, Sample(self.now(), {}, {}, {}, {}, {}, {})
        for i, status in self.statuses().items():
            new.resident[f"m{i}"] = anonymous_memory(cluster.pid(i))
            if cluster.kernel:
                new.module[f"m{i}"] = status["memory"]
            new.files["largest"] = max(new.files.get("largest", 0),
                                       (cluster.db(i) / "data.mdb").stat().st_size)
            new.pages["largest"] = max(new.pages.get("largest", 0), used_pages(cluster.db(i)))
        new.resident["gateway"] = anonymous_memory(cluster.processes["gateway"].pid)
        new.heap.update({name: lowest_heap(self.heap_file(name)) for name in new.resident})
        new.state["cluster"] = (self.seconds() or [[0]])[-1][-1]
        self.samples.append(new)
        if new.at >= self.printed + PRINT_EVERY:
            self.printed = int(new.at)
            print(f"# {new.at:4.0f} s, in MB:", "; ".join(
                f"{kind} " + ", ".join(f"{name} {size / MB:.0f}"
                                       for name, size in getattr(new, kind).items())
                for kind in ("heap", *LEAST_GROWTH)), flush=True)

    def wait(self, what: str, holds: Callable[[], bool], limit: float = PATIENCE) -> float:
        """Wait for a condition while no process fails, and return how long that has taken."""
        start = self.now()
        while not holds():
            for name in "load", "gateway", *(f"log-{i}" for i in self.running):
                if self.cluster.processes[name].poll() is not None and not holds():
                    raise Failed(f"{name} has ended: {self.log(name).splitlines()[-1:]}")
            if self.now() > start + limit:
                raise Failed(f"after {limit:.0f} s, it is still not true that {what}")
            if not self.samples or self.now() > self.samples[-1].at + SAMPLE_EVERY:
                self.sample()
            time.sleep(0.25)
        return self.now() - start

    def pause(self, seconds: float) -> None:
        end = self.now() + seconds
        self.wait("the time has passed", lambda: self.now() >= end, seconds + PATIENCE)

    def votes(self, i: int) -> bool:
        """Does the replica vote, and has it executed what a peer had a moment ago?"""
        try:
            peer = self.cluster.status(min(self.running - {i}))
            self.cluster.pbftctl("wait", self.cluster.name(i), "--active", "--voting", "--synced",
                                 "--seq", peer["last_exec"], "--timeout", 1)
        except Failed:
            return False
        return True

    @contextmanager
    def phase(self, name: str) -> Iterator[list[str]]:
        """Print the figures of a part of the run, with the notes that it adds to the list."""
        first, changes, notes = len(self.seconds()), self.view_changes(), list[str]()
        yield notes
        self.pause(3)
        seconds = self.seconds()[first:] or [[0, 0]]
        notes += [f"{sum(second[0] for second in seconds) / len(seconds):.0f} writes a second",
                  f"longest wait {max(second[1] for second in seconds)} ms",
                  f"{self.view_changes() - changes} view changes"]
        print(f"# {name}: {', '.join(notes)}", flush=True)

    # ---- disturbing

    def stop(self, i: int, orderly: bool) -> None:
        self.running.remove(i)
        if orderly:
            daemon = self.cluster.processes[f"log-{i}"]
            if self.cluster.kernel:
                self.cluster.pbftctl("down", self.cluster.name(i))
            daemon.terminate()
            self.wait(f"machine {i} has stopped", lambda: daemon.poll() is not None)
            if daemon.returncode:
                raise Failed(f"machine {i} has stopped with status {daemon.returncode}")
        self.cluster.kill(i)
        if self.cluster.kernel:
            self.cluster.pbftctl("del", self.cluster.name(i))
        self.logs += self.log(f"log-{i}")

    def start(self, i: int) -> float:
        """Start a machine, and return the seconds until it votes."""
        self.cluster.start(i)
        self.running.add(i)
        return self.wait(f"machine {i} votes", lambda: self.votes(i))

    def rolling_restart(self) -> None:
        with self.phase(f"a replica is stopped for {self.options.absence} s"):
            self.stop(3, orderly=True)
            stopped = self.now()
            self.pause(self.options.absence)
        with self.phase("the others serve what it has missed"):
            away = self.now() - stopped
            self.check_return(away, self.start(3))
        for i in 2, 1, 0:
            with self.phase(f"machine {i} is restarted") as notes:
                self.stop(i, orderly=True)
                notes.append(f"it votes after {self.start(i):.1f} s")

    def power_cut(self) -> None:
        primary = self.cluster.status(0)["primary"]
        with self.phase("the primary loses power") as notes:
            self.stop(primary, orderly=False)
            self.cluster.reboot(primary)
            notes.append(f"it votes after {self.start(primary):.1f} s")

    def backup(self) -> int:
        return int(self.cluster.status(0)["primary"] + 2) % 4

    def wiped_disk(self) -> None:
        i = self.backup()
        with self.phase("a disk is wiped") as notes:
            self.stop(i, orderly=False)
            shutil.rmtree(self.cluster.dir / f"m{i}")
            self.cluster.join(i)
            notes.append(f"the replica votes after {self.start(i):.1f} s")

    def replacement(self) -> None:
        i = self.backup()
        with self.phase("a machine is lost and replaced") as notes:
            self.stop(i, orderly=False)
            shutil.rmtree(self.cluster.dir / f"m{i}")
            self.cluster.pbftctl("invite", self.cluster.machine(4), "--replace", i)
            self.cluster.join(4)
            notes.append(f"the new one votes after {self.start(4):.1f} s")

    # ---- judging

    def check_return(self, away: float, took: float) -> None:
        self.report(took <= away, "the stopped replica needs no longer to vote again than it was "
                                  f"away: {took:.1f} s after {away:.1f} s")

    def check_undisturbed(self, seconds: float) -> None:
        since, before = self.now(), self.view_changes()
        with self.phase("the cluster is undisturbed"):
            self.pause(seconds)
        changes = self.view_changes() - before
        self.report(not changes, f"no view change in the undisturbed time: {changes} occur")
        self.check_growth(since)

    def check_growth(self, since: float) -> None:
        self.check_leaks(since)
        self.check_sizes(since)

    def check_leaks(self, since: float) -> None:
        """Compare the least memory in use in each part of the undisturbed time with that in the
        next. A leak raises it each time, but a buffer that is enlarged or freed changes it once,
        and the median leaves a few such steps out.
        """
        length = (self.now() - since) / PARTS
        parts = [[s for s in self.samples if (s.at - since) // length == part]
                 for part in range(PARTS)]
        for kind, allowed in LEAK.items():
            leaks = {}
            if kind == "heap":      # its buffers grow no less at a lower rate
                allowed = max(allowed, allowed * RATE // self.options.rate)
            for name in {name: 0 for part in parts for s in part for name in getattr(s, kind)}:
                sizes = ([getattr(s, kind)[name] for s in part if name in getattr(s, kind)]
                         for part in parts)
                floors = [min(part) for part in sizes if part]
                if len(floors) < PARTS // 2:
                    raise Failed(f"{name} has too few samples in the undisturbed time")
                leaks[name] = (median(late - early for early, late in pairwise(floors)) /
                               (self.options.rate * length))
            if leaks:
                self.report(max(leaks.values()) <= allowed,
                            f"no leak in the {kind}, beyond {allowed} bytes for a write: " +
                            ", ".join(f"{name} {leak:+.0f}" for name, leak in leaks.items()))

    def check_sizes(self, since: float) -> None:
        """Compare the medians of the two halves of the undisturbed time. History that is not
        purged would add all that is written in one half.
        """
        middle = (since + self.now()) / 2
        halves = [[s for s in self.samples if since <= s.at and (s.at > middle) == late]
                  for late in (False, True)]
        written = self.options.rate * MEAN_VALUE * (middle - since)
        for kind, least in LEAST_GROWTH.items():
            allowed, growth = max(written / 4, least), {}
            for name in {name: 0 for s in halves[1] for name in getattr(s, kind)}:
                early, late = (median(getattr(s, kind).get(name, 0) for s in half)
                               for half in halves)
                growth[name] = late - early
            if growth:
                self.report(max(growth.values()) <= allowed,
                            f"no growth beyond {allowed / MB:.1f} MB: {kind} " +
                            ", ".join(f"{name} {size / MB:+.1f}" for name, size in growth.items()))

    def check_naming(self) -> None:
        host, port = self.cluster.endpoint.rsplit(":", 1)
        with socket.socket() as gateway:
            # Resolving a string would need the codec idna, which the VM lacks.
            gateway.settimeout(PATIENCE)
            gateway.connect((host.encode(), int(port)))
            gateway.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
            page = gateway.makefile().read()
        compared = sum(map(int, re.findall(r"(?m)^pbft_client_compared_replies\S+ (\d+)", page)))
        named = re.findall(r"replica \d+ \S+ (?:contradicted|cannot be checked)",
                           self.log("gateway"))
        self.report(compared > 0 and not named, "the gateway has reported no replica, in "
                                                f"{compared} compared replies: {named}")

    def check_freed(self, before: int) -> None:
        """Delete the instances, and look at the kernel's memory. A replica's own figure lacks a
        batch whose last reference was lost, and while it runs, its cache of reads hides that.
        """
        for i in sorted(self.running):
            self.stop(i, orderly=False)
        values = self.options.size * MB + sum(second[0] for second in self.seconds()) * MEAN_VALUE
        allowed, end = values / 2, self.now() + FREED_WITHIN
        while (left := kernel_memory() - before) > allowed and self.now() < end:
            time.sleep(1)
        self.report(left <= allowed, f"the deleted instances leave at most {allowed / MB:.1f} MB "
                                     f"in the kernel: {left / MB:+.1f}")

    def run(self) -> None:
        cluster, options, before = self.cluster, self.options, kernel_memory()
        if options.delay:
            cluster.spawn("link", BUILD / "bin/wan-link", "mirror", options.delay, 0, options.seed)
            cluster.wait_logged("link", "seed")
        cluster.start_all()
        cluster.start_gateway(counting_heap(self.heap_file("gateway")))
        # In an emulator, the first primary may start more than Timeout after the others.
        at_start = self.view_changes()
        cluster.spawn("load", options.client, cluster.endpoint, options.size * MB, options.rate,
                      options.seed)
        took = self.wait("the store is filled", lambda: bool(self.seconds()),
                         PATIENCE + options.size)
        print(f"# the store is filled with {options.size} MB and aged in {took:.0f} s", flush=True)
        changes = self.view_changes() - at_start
        self.report(not changes, f"no view change while it is filled and aged: {changes} occur")
        for i in range(4):
            self.wait(f"machine {i} votes", lambda: self.votes(i))
        loaded = self.now()
        for disturb in self.rolling_restart, self.power_cut, self.wiped_disk, self.replacement:
            disturb()
        # The state grows while the load makes up for lost time, so end that. Then let the leases,
        # and after them the history, reach their steady sizes again.
        cluster.processes["load"].send_signal(signal.SIGUSR1)
        self.pause(2 * RETAIN)
        self.check_undisturbed(max((self.now() - loaded) / 2, PARTS * RETAIN))
        self.report(all(map(self.votes, self.running)), "all four replicas still vote")
        cluster.processes["load"].terminate()
        self.wait("the history is checked", lambda: cluster.processes["load"].poll() is not None)
        verdict = [line for line in self.log("load").splitlines() if not line.startswith("second ")]
        self.report(not cluster.processes["load"].returncode and "checked" in self.log("load"),
                    f"the history is right: {''.join(verdict[-1:])}")
        self.logs += "".join(self.log(f"log-{i}") for i in self.running)
        self.report("damage" not in self.logs, "no replica has found damage in its database")
        self.check_naming()
        if options.kernel:
            self.check_freed(before)
        print(f"# longest wait {max(second[1] for second in self.seconds())} ms, "
              f"{self.view_changes()} view changes, {self.now():.0f} s in all")

    def print_logs(self) -> None:
        for name in self.cluster.processes:
            print(*(f"# {name}: {line}" for line in self.log(name).splitlines()[-15:]), sep="\n")
        print(*(f"# earlier: {line}" for line in self.logs.splitlines() if "damage" in line),
              sep="\n")


def enter_namespace(client: Path, seed: int) -> None:
    """Run this program again in a network namespace of its own, for the link with a delay."""
    os.execvp("unshare", ["unshare", "-rn", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh",
                          sys.executable, *sys.argv, f"--seed={seed}", f"--client={client}"])


def enter_vm(client: Path, seed: int, size: int) -> None:
    """Run this program again in a VM that has the module."""
    top = HERE.parents[1]
    sources = [*HERE.glob("*.py"), *top.glob("selftests/bench/*.py"),
               *top.glob("selftests/torture/torturelib/*.py")]
    files = [*python_files(), f"{client}:/usr/bin/apiserver",
             f"{shutil.which('mdb_stat')}:/usr/bin/mdb_stat",
             *(f"{path}:/{path.relative_to(top)}" for path in sources)]
    sys.stdout.flush()
    os.execvp("env", [
        "env", f"VM_BUILD={BUILD}", str(top / "scripts/vm/vm"), "run",
        # The four databases are in memory, and emulation takes up to a minute for each MB.
        f"--mem={1408 + 64 * size}", f"--timeout={3600 + 60 * size}",
        # khugepaged would fill sparsely used memory at any time, which looks like growth.
        "--append=transparent_hugepage=never",
        *(f"--file={file}" for file in files), "--",
        "sh", "-ec", 'load-pbft; B=/usr exec "$@"', "sh", os.path.realpath(sys.executable), "-BS",
        "-Xutf8", "/selftests/soak/soak.py", *sys.argv[1:], f"--seed={seed}", "--dir=/tmp",
        "--client=/usr/bin/apiserver"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--size", type=int, default=1000, metavar="MB", help="of all values")
    parser.add_argument("--rate", type=int, default=RATE, help="writes a second")
    parser.add_argument("--absence", type=int, default=60, metavar="SECONDS",
                        help="for which one replica stays stopped")
    parser.add_argument("--seed", type=int, default=random.getrandbits(31))
    parser.add_argument("--dir", type=Path, default=BUILD, help="where the cluster's files go")
    form = parser.add_mutually_exclusive_group()
    form.add_argument("--kernel", action="store_true", help="use kernel replicas, in a VM")
    form.add_argument("--delay", type=float, default=0, metavar="MS",
                      help="of each packet between replicas, and between them and the gateway")
    parser.add_argument("--client", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.client:
        options.client = go_program(HERE / "apiserver.go")
        if options.kernel:
            enter_vm(options.client, options.seed, options.size)
        if options.delay:
            enter_namespace(options.client, options.seed)
    print(f"# seed {options.seed}", flush=True)
    # By default, this signal would leave the cluster running.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with ExitStack() as stack:
        soak = Soak(stack, options)
        try:
            soak.run()
        except Failed as failure:
            soak.report(False, str(failure).replace("\n", "\n# "))
        if soak.failures:
            soak.print_logs()
    print(f"1..{soak.tests}")
    return int(soak.failures > 0)


if __name__ == "__main__":
    sys.exit(main())
