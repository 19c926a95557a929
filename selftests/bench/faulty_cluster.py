# SPDX-License-Identifier: GPL-2.0
"""A local cluster from pbftctl init and join, into which faults.py injects faults."""
import json
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from joined import FIRST_CLIENT, Joined
from local import BUILD, HERE, MEMORY, Failed, run, stop

sys.path.append(str(HERE.parent / "torture"))

from torturelib import injector     # noqa: E402

BIN = BUILD / "bin"
CLIENTS = range(FIRST_CLIENT, FIRST_CLIENT + 8)
FAULTY_CLIENT = CLIENTS.stop
WARMUP, TIMEOUT = 0.3, 5
SHARE = 5       # percent
PBFTD = BIN / "pbftd"


class Served(NamedTuple):
    rate: float
    median: float       # the waits, in seconds
    longest: float


def assign_role(cluster: Joined, client: int, prefix: str) -> None:
    cluster.change("allow", "tenant", "write", prefix, "assign", client, "tenant")


def set_share(cluster: Joined) -> None:
    """Limit the role of assign_role()."""
    cluster.change("share", "tenant", SHARE)


class Cluster(Joined):
    def __init__(self, stack: ExitStack, service: str = "mvcc",
                 daemons: Sequence[Path] = (PBFTD,) * 4) -> None:
        super().__init__(stack, MEMORY, ["--service", service])
        self.service = service
        self.daemon = lambda i: daemons[i]
        self.injectors = [injector.create(self.dir / f"inject-{i}") for i in range(4)]
        # Without offload, the injector can delay single datagrams. The store is in memory, so a
        # faulty client must not fill one of the default size.
        self.options = lambda i: ["--no-offload", "--map-size=2G"]
        self.environment = lambda i: {"LD_PRELOAD": str(BIN / "torture-inject.so"),
                                      "TORTURE_CONTROL": self.injectors[i].path,
                                      "FAULT_FILE": str(self.dir / "fault")}
        self.start_all()
        for i in range(4):
            stack.callback(self.kill, i)
        self.add_clients(len(CLIENTS) + 1)
        self.timeout: float = self.status(0)["config"]["timeout"] / 1e9

    def view(self) -> int:
        """Return the highest view that two replicas have reached."""
        return int(sorted(self.status(i)["view"] for i in range(4))[-2])

    def memory(self) -> int:
        """Return the most bytes that a replica's core holds, for clients and for its log."""
        return max(int(self.status(i)["memory"]) for i in range(4))

    def processor_seconds(self) -> list[float]:
        """Return for how long each replica has run, by the clock of clock_getcpuclockid(3)."""
        return [time.clock_gettime(~self.pid(i) << 3 | 2) for i in range(4)]

    def _bench(self, one_key: bool) -> list[object]:
        """Return the command for eight outstanding puts, under one key or under one key each."""
        who = [CLIENTS[0], "--depth", len(CLIENTS)] if one_key else [f"{CLIENTS[0]}-{CLIENTS[-1]}"]
        return [BIN / "pbft-bench", "-c", self.conf, "--keys", self.dir, "-w", "put",
                "--clients", *who]

    def start_load(self, *options: object) -> "subprocess.Popen[bytes]":
        self.spawn("load", *self._bench(False), "--seconds", 36000, *options)
        return self.processes["load"]

    def measure(self, argv: list[object], seconds: float, must_work: bool = False) -> Served:
        """Run a command of pbft-bench. An operation that fails counts with its timeout."""
        argv = [*argv, "--warmup", WARMUP, "--seconds", seconds, "--json", "-",
                "--timeout", TIMEOUT]
        done = subprocess.run(list(map(str, argv)), capture_output=True, text=True, check=False)
        # The statuses 1 and 3 say that some or all operations have failed.
        if done.returncode not in ((0,) if must_work else (0, 1, 3)):
            raise Failed(f"pbft-bench has failed: {done.stderr[-1500:]}")
        if done.returncode == 3:
            return Served(0, TIMEOUT, TIMEOUT)
        report = json.loads(done.stdout)
        return Served(report["throughput"], report["latency_ns"]["p50"] / 1e9,
                      TIMEOUT if done.returncode else report["latency_ns"]["max"] / 1e9)

    def puts(self, seconds: float, one_key: bool = False, reference: bool = False) -> Served:
        """A @reference begins once the cluster answers, and none of its puts may fail."""
        if reference:
            run([*self._bench(one_key), "--warmup", 0, "--ops", 100])
        return self.measure(self._bench(one_key), seconds, reference)

    def throughput(self, seconds: float, reference: bool = False) -> float:
        return self.puts(seconds, reference=reference).rate

    def client(self, number: int, *options: object) -> list[object]:
        """Return the command of pbft-bench for one of the correct keys."""
        return [BIN / "pbft-bench", "-c", self.conf, "--keys", self.dir, "--clients",
                CLIENTS[number], *options]

    def start_faulty_client(self, *fault: str) -> None:
        self.spawn("faulty", BIN / "faulty-client", "-c", self.conf, "-k", self.key(FAULTY_CLIENT),
                   "--service", self.service, "--seconds", 36000, *fault)
        self.wait_logged("faulty", "ready")
        time.sleep(1)       # until all its ids have requests outstanding

    def stop_faulty_client(self) -> None:
        if self.processes["faulty"].poll() is not None:
            raise Failed("the faulty client has ended early")
        stop(self.processes["faulty"])

    def start_faulty_backup(self) -> None:
        """Let the replicas that run faulty-backup begin to misbehave."""
        (self.dir / "fault").touch()
