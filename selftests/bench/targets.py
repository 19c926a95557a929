#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Compare userspace replicas with the previous release and with etcd: `make bench-targets`.

usage: targets.py [release] [disk] [curve] [wan]

Prints Markdown. Systems that are compared take turns, and each figure is the median of ROUNDS
rounds. WAN_SECONDS is the length of the run over the slow link.
"""
import contextlib
import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[1]
BUILD = TOP / os.environ.get("B", "build")
BIN, OUT = BUILD / "bin", BUILD / "bench"
RELEASE = "5934de6"
ROUNDS = int(os.environ.get("ROUNDS", "5"))
WAN_SECONDS = int(os.environ.get("WAN_SECONDS", "300"))
SECONDS, WARMUP = 1.5, 0.5
ROUND_TRIP_MS, LOSS_PERCENT = 50, 1


@dataclass
class Result:
    rate: float
    median_ms: float
    view: int = 0


def output(*argv: object, env: dict[str, str] | None = None) -> str:
    done = subprocess.run(list(map(str, argv)), capture_output=True, text=True, env=env,
                          check=False)
    if done.returncode:
        sys.exit(f"{argv[0]} has failed with status {done.returncode}:\n{done.stderr[-1500:]}")
    return done.stdout


def wait_for(what: str, condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 120
    while not condition():
        if time.monotonic() > end:
            sys.exit(f"{what} has not started")
        time.sleep(0.05)


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as held:
        sockets = [held.enter_context(socket.socket()) for _ in range(count)]
        for one in sockets:
            one.bind(("127.0.0.1", 0))
        ports = [one.getsockname()[1] for one in sockets]
    return ports


class Servers:
    """A group of server processes and their temporary directory. close() kills and removes them."""

    def __init__(self, parent: Path) -> None:
        self._stack = contextlib.ExitStack()
        self.dir = Path(self._stack.enter_context(tempfile.TemporaryDirectory(dir=parent)))

    def start(self, log: str, *argv: object, env: dict[str, str] | None = None) -> None:
        with open(self.dir / log, "wb") as out:
            process = subprocess.Popen(list(map(str, argv)), stdout=out, stderr=out, env=env,
                                       stdin=subprocess.DEVNULL, cwd=self.dir)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)

    def logged(self, log: str, text: str) -> None:
        wait_for(log, lambda: text in (self.dir / log).read_text())

    def close(self) -> None:
        self._stack.close()


class Replicas(Servers):
    """Four userspace replicas with the key-value store and journals. The replicas and the
    pbft-bench that measures them come from the same directory of programs.
    """

    def __init__(self, parent: Path, programs: Path, slow_link: bool = False) -> None:
        super().__init__(parent)
        self.programs = programs
        host, ports = "10.8.0.2" if slow_link else "127.0.0.1", free_ports(4)
        if slow_link:
            self.start("link", HERE / "wan_link.py", ROUND_TRIP_MS / 2, LOSS_PERCENT)
            self.logged("link", "seed")
        (self.dir / "conf").write_text(output(
            programs / "pbftctl", "genconf", "--clients", "100-355", "--keys", self.dir, "--set",
            "ReadOnly=yes", *["--set", "StateFormat=2"] * (programs == BIN),
            "--replica", ",".join(f"{i}={host}:{ports[i]}" for i in range(4))))
        for i in range(4):
            self.start(f"log{i}", programs / "pbftd", "--userspace", "--genesis", "-c", "conf",
                       "-k", f"replica-{i}.key", "--self", i, "--db", f"db{i}", "--journal",
                       f"journal{i}", *["--listen", f"10.8.0.1:{ports[i]}"] * slow_link)
        for i in range(4):
            self.logged(f"log{i}", "ready")

    def load(self, work: str, clients: int, depth: int = 1, seconds: float = SECONDS) -> Result:
        result = json.loads(output(
            self.programs / "pbft-bench", "-c", self.dir / "conf", "--keys", self.dir, "--clients",
            f"100-{99 + clients}", "-d", depth, "-w", work, "-s", seconds, "--warmup", WARMUP,
            "--json", "-"))
        return Result(result["throughput"], result["latency_ns"]["p50"] / 1e6, result["view"])


class Etcd(Servers):
    """Three members of etcd, driven by peer-etcd.sh."""

    def __init__(self, parent: Path) -> None:
        super().__init__(parent)
        self.script, ports = HERE / "peer-etcd.sh", free_ports(6)
        self.env = {**os.environ, "PEER_DIR": str(self.dir), "PEER_NODES": " ".join(
            f"127.0.0.1:{ports[i]}:{ports[i + 3]}" for i in range(3))}
        self.name = output(self.script, "name").strip()
        for i in range(3):
            self.start(f"log{i}", self.script, "serve", i, env=self.env)
        wait_for("etcd", lambda: not subprocess.run(
            [self.script, "ready"], env=self.env, capture_output=True, check=False).returncode)

    def load(self, work: str, clients: int) -> Result:
        times = output(self.script, "load", work, clients, round(WARMUP * 1000),
                       round(SECONDS * 1000), env=self.env).split()
        return Result(len(times) / SECONDS, statistics.median(map(float, times)) / 1000)


def row(name: str, ours: list[float], theirs: list[float], digits: int) -> str:
    ratios = sorted(a / b for a, b in zip(ours, theirs))
    return (f"| {name} | {statistics.median(ours):.{digits}f} "
            f"| {statistics.median(theirs):.{digits}f} | {statistics.median(ratios):.2f} "
            f"| {ratios[0]:.2f} to {ratios[-1]:.2f} |")


def table(ours: str, theirs: str) -> Iterator[str]:
    yield f"| | {ours} | {theirs} | ratio | range of the rounds |"
    yield "|---|---|---|---|---|"


def build_release() -> Path:
    tree = OUT / f"release-{RELEASE}"
    programs = [f"build/bin/{name}" for name in ("pbftd", "pbftctl", "pbft-bench")]
    if not all((tree / program).exists() for program in programs):
        output("rm", "-rf", tree)
        output(TOP / "scripts/first-release", tree, "B=build", *programs,
               env={**os.environ, "RELEASE": RELEASE, "MAKEFLAGS": ""})
    return tree / "build/bin"


def release() -> Iterator[str]:
    yield f"## Beside release {RELEASE}\n\nOperations a second, with all files in memory.\n"
    yield from table("this revision", RELEASE)
    with contextlib.closing(Replicas(Path("/dev/shm"), build_release())) as old, \
            contextlib.closing(Replicas(Path("/dev/shm"), BIN)) as new:
        for clients, depth, who in (4, 64, "4 clients with 64 outstanding"), (64, 1, "64 clients"):
            for work in "put", "get":
                rounds = [[cluster.load(work, clients, depth).rate for cluster in (new, old)]
                          for _ in range(ROUNDS + 1)][1:]
                yield row(f"`{work}`, {who}", [r[0] for r in rounds], [r[1] for r in rounds], 0)


def disk() -> Iterator[str]:
    yield "## On a disk, beside etcd\n\nMedian latency in ms.\n"
    with contextlib.closing(Replicas(OUT, BIN)) as ours, contextlib.closing(Etcd(OUT)) as etcd:
        yield from table("kpbft", etcd.name)
        rounds = [(ours.load("put", 1).median_ms, etcd.load("put", 1).median_ms)
                  for _ in range(ROUNDS + 1)][1:]
        yield row("`put`, one client", [r[0] for r in rounds], [r[1] for r in rounds], 2)


def curve() -> Iterator[str]:
    """Plot latency against throughput in latency.svg. Each point is measured with another number of
    clients or of outstanding operations.
    """
    lines: dict[str, list[Result]] = {}
    with contextlib.closing(Replicas(OUT, BIN)) as ours, contextlib.closing(Etcd(OUT)) as etcd:
        for clients in 1, 4, 16, 64, 256:
            lines.setdefault("kpbft, separate clients", []).append(ours.load("put", clients))
            lines.setdefault(etcd.name, []).append(etcd.load("put", clients))
            lines.setdefault("kpbft, up to 64 outstanding for each client", []).append(
                ours.load("put", max(clients // 64, 1), min(clients, 64)))
    script = [f"set terminal svg size 720,440 font 'sans,12' background 'white'\n"
              f"set output '{OUT}/latency.svg'\nset logscale xy\nset grid\nset key top left\n"
              "set xlabel 'puts a second'\nset ylabel 'median latency, ms'\nplot "
              + ", ".join(f"'-' with linespoints linewidth 2 title '{name}'" for name in lines)]
    for results in lines.values():
        script += [*(f"{r.rate} {r.median_ms}" for r in results), "e"]
    subprocess.run(["gnuplot"], input="\n".join(script), text=True, check=True)
    yield ("![Latency against throughput](latency.svg)\n\n"
           "The points are for 1, 4, 16, 64 and 256 outstanding operations.")


def wan() -> Iterator[str]:
    if "IN_NAMESPACE" not in os.environ:
        yield output("unshare", "-rn", sys.executable, __file__, "wan",
                     env={**os.environ, "IN_NAMESPACE": "yes"}).strip()
        return
    output("ip", "link", "set", "lo", "up")
    with contextlib.closing(Replicas(Path("/dev/shm"), BIN, slow_link=True)) as cluster:
        result = cluster.load("put", 64, seconds=WAN_SECONDS)
    yield (f"## Over a slow link\n\nEach round trip takes {ROUND_TRIP_MS} ms, and {LOSS_PERCENT} "
           f"percent of all datagrams are lost. In {WAN_SECONDS} seconds the `put` of 64 clients\n"
           f"has a median latency of {result.median_ms / ROUND_TRIP_MS:.2f} round trips, with "
           f"{result.view} view changes.")


def main() -> None:
    parts = {part.__name__: part for part in (release, disk, curve, wan)}
    if not set(sys.argv[1:]) <= set(parts):
        sys.exit(__doc__)
    OUT.mkdir(parents=True, exist_ok=True)
    for name in sys.argv[1:] or parts:
        for line in parts[name]():
            print(line, flush=True)
        print()


if __name__ == "__main__":
    main()
