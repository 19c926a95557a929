# SPDX-License-Identifier: GPL-2.0
"""Four userspace replicas on this host's loopback, with no virtual machine.

The null service, so that it is agreement that is measured. Clients have a socket each; and,
where there are several, once more one for all. Every process lives through all
repetitions; the workloads take turns.
"""
import contextlib
import json
import os
import signal
import socket
import subprocess
import tempfile

from .common import BIN, MAC, QUICK, figure, run, say, wait_for

N = 4
CLIENTS = "100-355"
SECONDS, WARMUP = (0.5, 0.2) if QUICK else (1.0, 0.3)
ROUNDS = 3 if QUICK else 9
MANY = (1, 16) if QUICK else (1, 4, 16, 64, 256)
LIMIT = 120


def free_ports(count):
    """Ports that were free just now; all held until the last is known."""
    with contextlib.ExitStack() as held:
        socks = [held.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
                 for _ in range(count)]
        for s in socks:
            s.bind(("127.0.0.1", 0))
        return [s.getsockname()[1] for s in socks]


class Processes:
    """Started here, ended here, by process id."""

    def __init__(self):
        self.all = []

    def start(self, args, log, env=None):
        with open(log, "w", encoding="utf-8") as out:
            self.all.append(subprocess.Popen(args, stdin=subprocess.DEVNULL, stdout=out,
                                             stderr=out, env=env))
        return self.all[-1]

    def end(self):
        for p in self.all:
            if p.poll() is None:
                p.send_signal(signal.SIGTERM)
        for p in self.all:
            try:
                p.wait(10)
            except subprocess.TimeoutExpired:
                p.kill()
                p.wait()


class Cluster:
    """Userspace replicas in a new directory; @options gives those of each."""

    def __init__(self, where, processes, options, settings=(), n=N):
        self.dir = tempfile.mkdtemp(dir=where)
        self.conf = os.path.join(self.dir, "cluster.conf")
        self.configure(free_ports(n), settings)
        for i in range(n):
            processes.start(
                [os.path.join(BIN, "pbftd"), "--userspace", "--genesis", "-c", self.conf,
                 "-k", f"{self.dir}/replica-{i}.key", "--self", str(i), *options(i),
                 "--status", f"{self.dir}/status-{i}"], f"{self.dir}/pbftd-{i}.log")
        for i in range(n):
            wait_for(f"replica {i}", lambda p=f"{self.dir}/status-{i}": os.path.exists(p))

    def configure(self, ports, settings):
        where = ",".join(f"{i}=127.0.0.1:{port}" for i, port in enumerate(ports))
        mac = [] if any(s.startswith("Mac=") for s in settings) else ["--set", f"Mac={MAC}"]
        text = run([os.path.join(BIN, "pbftctl"), "genconf", "--replica", where,
                    "--clients", CLIENTS, "--keys", self.dir, *mac,
                    "--set", "Timeout=5s", "--set", "Heartbeat=600s", *settings], LIMIT)
        with open(self.conf, "w", encoding="utf-8") as f:
            f.write(text)

    def load(self, workload, clients, *options):
        out = os.path.join(self.dir, "result.json")
        run([os.path.join(BIN, "pbft-bench"), "-c", self.conf, "--keys", self.dir,
             "--clients", f"100-{99 + clients}", "-w", workload,
             "--seconds", str(SECONDS), "--warmup", str(WARMUP), "--json", out,
             *options], LIMIT)
        with open(out, encoding="utf-8") as f:
            return json.load(f)


class Store(Cluster):
    """With the key-value store and journals."""

    def __init__(self, where, processes, settings, n):
        super().__init__(where, processes,
                         lambda i: ["--db", f"{self.dir}/db-{i}", "--journal", f"{self.dir}/j-{i}"],
                         [word for setting in settings for word in ("--set", setting)], n)

    def load(self, workload, clients, *options):
        if workload == "logged":
            return super().load("put", clients, "--logged", *options)
        return super().load(workload, clients, *options)


def measure():
    """Return the summary's figures for the null service on this host."""
    raw = {(clients, *sockets): [] for clients in MANY for sockets in ([], ["--one-socket"])
           if clients > 1 or not sockets}
    processes = Processes()
    with tempfile.TemporaryDirectory(prefix="pbft-bench.") as where:
        try:
            cluster = Cluster(where, processes, lambda _: ["--service", "null", "--null-reply", "0"])
            for i in range(ROUNDS):
                say(f"host, userspace replicas: round {i + 1} of {ROUNDS}")
                for case, results in raw.items():
                    results.append(cluster.load("0/0", *case))
        finally:
            processes.end()
    rates = [figure([r["throughput"] for r in results], 0) for results in raw.values()]
    return {"user_native_p50_us": figure([r["latency_ns"]["p50"] / 1000 for r in raw[(1,)]], 1),
            "user_native_ops_per_s": max(rates, key=lambda f: f["median"])}
