# SPDX-License-Identifier: GPL-2.0
"""A local cluster from pbftctl init and join, into which faults.py injects faults."""
import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from joined import FIRST_CLIENT, Joined
from local import BUILD, HERE, MEMORY, Failed, run

sys.path.append(str(HERE.parent / "torture"))

from torturelib import injector     # noqa: E402

BIN = BUILD / "bin"
CLIENTS = range(FIRST_CLIENT, FIRST_CLIENT + 8)
FAULTY_CLIENT = CLIENTS.stop
WARMUP = 0.5


class Cluster(Joined):
    def __init__(self, stack: ExitStack, service: str = "mvcc") -> None:
        super().__init__(stack, MEMORY, ["--service", service])
        self.service = service
        self.injectors = [injector.create(self.dir / f"inject-{i}") for i in range(4)]
        # Without offload, the injector can delay single datagrams. The store is in memory, so a
        # faulty client must not fill one of the default size.
        self.options = lambda i: ["--no-offload", "--map-size=2G"]
        self.environment = lambda i: {"LD_PRELOAD": str(BIN / "torture-inject.so"),
                                      "TORTURE_CONTROL": self.injectors[i].path}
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
        """Return for how long the threads of each replica have run."""
        tasks = (Path(f"/proc/{self.pid(i)}/task") for i in range(4))
        return [sum(int(file.read_text().split()[0]) for file in task.glob("*/schedstat")) / 1e9
                for task in tasks]

    def _bench(self, one_key: bool) -> list[object]:
        """Return the command for eight outstanding puts, under one key or under one key each."""
        who = [CLIENTS[0], "--depth", len(CLIENTS)] if one_key else [f"{CLIENTS[0]}-{CLIENTS[-1]}"]
        return [BIN / "pbft-bench", "-c", self.conf, "--keys", self.dir, "-w", "put",
                "--clients", *who]

    def start_load(self, *options: object) -> "subprocess.Popen[bytes]":
        self.spawn("load", *self._bench(False), "--seconds", 36000, *options)
        return self.processes["load"]

    def throughput(self, seconds: float, one_key: bool = False, reference: bool = False) -> float:
        """Return the successful puts per second. A @reference begins once the cluster answers."""
        if reference:
            run([*self._bench(one_key), "--warmup", 0, "--ops", 100])
        argv = [*self._bench(one_key), "--warmup", WARMUP, "--seconds", seconds, "--json", "-",
                "--timeout", 5]
        done = subprocess.run(list(map(str, argv)), capture_output=True, text=True, check=False)
        # The statuses 1 and 3 say that some or all operations have failed.
        if done.returncode not in ((0,) if reference else (0, 1, 3)):
            raise Failed(f"pbft-bench has failed: {done.stderr[-1500:]}")
        return 0 if done.returncode == 3 else float(json.loads(done.stdout)["throughput"])

    def start_faulty_client(self, fault: str, seconds: float) -> "subprocess.Popen[bytes]":
        self.spawn("faulty", BIN / "faulty-client", "-c", self.conf, "-k", self.key(FAULTY_CLIENT),
                   "--service", self.service, "--seconds", seconds, fault)
        self.wait_logged("faulty", "ready")
        return self.processes["faulty"]
