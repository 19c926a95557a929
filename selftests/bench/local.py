# SPDX-License-Identifier: GPL-2.0
"""Servers on this host for the benchmarks: userspace replicas, and other systems such as etcd.

Their processes and directories last until the ExitStack that the caller passes is closed.
"""
import json
import os
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
BUILD = HERE.parents[1] / os.environ.get("B", "build")
ETCD = HERE / "peer-etcd.sh"
MEMORY = Path("/dev/shm")
LIMIT = 1800    # seconds after which a command counts as hung

# What pbft-bench --json prints.
Result = dict[str, Any]


class Failed(Exception):
    """A failure whose text is a sentence for the user."""


def run(argv: Sequence[object], limit: float = LIMIT, **more: Any) -> str:
    """Return a command's standard output. Raise Failed if it fails or takes too long."""
    words = list(map(str, argv))
    try:
        done = subprocess.run(words, capture_output=True, text=True, timeout=limit,
                              stdin=subprocess.DEVNULL, check=False, **more)
    except subprocess.TimeoutExpired as e:
        raise Failed(f"{' '.join(words)[:200]}: not done after {limit} s") from e
    if done.returncode:
        raise Failed(f"{' '.join(words)[:200]}: exit status {done.returncode}\n"
                     f"{done.stdout[-500:]}\n{done.stderr[-1500:]}")
    return str(done.stdout)


def cpu_seconds(pid: int) -> float:
    """Return the processor time of a process, with that of its ended threads and children."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def free_ports(count: int, kind: socket.SocketKind) -> list[int]:
    with ExitStack() as held:
        sockets = [held.enter_context(socket.socket(type=kind)) for _ in range(count)]
        for one in sockets:
            one.bind(("127.0.0.1", 0))
        ports = [one.getsockname()[1] for one in sockets]
    return ports


def of_latencies(microseconds: Sequence[str], seconds: float) -> Result:
    """Return a result like pbft-bench's, from the latencies of all operations in that time."""
    if not microseconds:
        raise Failed("no operation was answered")
    return {"latency_ns": {"p50": 1000 * statistics.median(map(float, microseconds))},
            "throughput": len(microseconds) / seconds}


def stop(process: "subprocess.Popen[bytes]") -> None:
    process.terminate()
    try:
        process.wait(10)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


class Servers:
    """A group of processes and their temporary directory below @parent."""

    def __init__(self, stack: ExitStack, parent: Path) -> None:
        self.stack = stack
        self.dir = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        self.processes: dict[str, "subprocess.Popen[bytes]"] = {}

    def spawn(self, log: str, *argv: object, env: "dict[str, str] | None" = None) -> None:
        with open(self.dir / log, "wb") as out:
            self.processes[log] = subprocess.Popen(list(map(str, argv)), stdout=out, stderr=out,
                                                   stdin=subprocess.DEVNULL, env=env)
        self.stack.callback(stop, self.processes[log])

    def wait_for(self, log: str, started: Callable[[], bool]) -> None:
        """Wait until the process with this log has @started. Fail at once if it ends."""
        end = time.monotonic() + 300
        while not started():
            if self.processes[log].poll() is not None or time.monotonic() > end:
                raise Failed(f"a server has not started:\n{(self.dir / log).read_text()[-1500:]}")
            time.sleep(0.05)

    def wait_logged(self, log: str, text: str) -> None:
        self.wait_for(log, lambda: text in (self.dir / log).read_text())


# The defaults of pbft-cluster(5), where genconf would write other values.
FILE_DEFAULTS = {"ReadOnly": "no", "Encrypt": "no", "Mac": "siphash128", "BatchBytes": "32768",
                 "InlineMax": "1024", "CheckpointInterval": "64"}


class Replicas(Servers):
    """A cluster of userspace replicas, with these settings and the clients from 100 on."""

    def __init__(self, stack: ExitStack, parent: Path, settings: Iterable[str], n: int = 4) -> None:
        super().__init__(stack, parent)
        self.conf = self.dir / "cluster.conf"
        self.ports = free_ports(n, socket.SOCK_DGRAM)
        chosen = {**FILE_DEFAULTS, **dict(setting.split("=", 1) for setting in settings)}
        run([BUILD / "bin/pbftctl", "genconf", "--clients", "100-355", "--keys", self.dir,
             "-o", self.conf, *(f"--set={key}={value}" for key, value in chosen.items()),
             "--replica", ",".join(f"{i}=127.0.0.1:{port}" for i, port in enumerate(self.ports))])

    def store(self, i: int) -> list[object]:
        """Return the options that give replica @i the key-value store and a journal."""
        return ["--db", self.dir / f"db-{i}", "--journal", self.dir / f"journal-{i}"]

    def start(self, options: "Callable[[int], list[object]] | None" = None) -> "Replicas":
        """Start each replica with the @options for its id, by default those of store()."""
        for i in range(len(self.ports)):
            self.spawn(f"log-{i}", BUILD / "bin/pbftd", "--userspace", "--genesis", "-c", self.conf,
                       "-k", self.dir / f"replica-{i}.key", *(options or self.store)(i))
        for i in range(len(self.ports)):
            self.wait_logged(f"log-{i}", "ready")
        return self

    def bench(self, work: str, clients: int, *options: object) -> Result:
        """Run pbft-bench. The workload "logged" stands for put --logged."""
        workload = ["put", "--logged"] if work == "logged" else [work]
        result: Result = json.loads(run([
            BUILD / "bin/pbft-bench", "-c", self.conf, "--keys", self.dir, "--json", "-",
            "--clients", f"100-{99 + clients}", "-w", *workload, *options]))
        return result

    def load(self, work: str, clients: int, warmup: float, seconds: float,
             *options: object) -> Result:
        return self.bench(work, clients, "--warmup", warmup, "--seconds", seconds, *options)


class Peer(Servers):
    """Another system, driven by a program such as ETCD; benchlib/peers.py has its interface."""

    def __init__(self, stack: ExitStack, parent: Path, program: Path, retain: str = "0",
                 host: str = "127.0.0.1", enter: Sequence[str] = ()) -> None:
        super().__init__(stack, parent)
        self.program, self.name = program, run([program, "name"]).strip()
        ports = free_ports(8, socket.SOCK_STREAM)
        self.env = {**os.environ, "PEER_DIR": str(self.dir), "PEER_RETAIN": retain,
                    "PEER_NODES": " ".join(f"{host}:{ports[i]}:{ports[i + 4]}" for i in range(4))}
        for i in range(4):
            self.spawn(f"log-{i}", *enter, program, "serve", i, env=self.env)
        self.wait_for("log-0", lambda: not subprocess.run(
            [program, "ready"], env=self.env, capture_output=True, timeout=LIMIT).returncode)

    def leader(self) -> str:
        """Return the endpoint of etcd's leader."""
        return (self.dir / "leader").read_text().strip().removeprefix("http://")

    def load(self, work: str, clients: int, warmup: float, seconds: float) -> Result:
        return of_latencies(run([self.program, "load", work, clients, round(1000 * warmup),
                                 round(1000 * seconds)], env=self.env).split(), seconds)
