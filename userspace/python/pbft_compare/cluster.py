# SPDX-License-Identifier: GPL-2.0
"""A temporary cluster, which is set up as a user would, by pbftctl init and join.

The clients' machine is its administrator. All paths are relative to the agents' directories.
"""
import json
import re
import shlex
import time
from typing import Any

from .bench import FIRST_CLIENT, Demand, Outcome
from .machines import Machines
from .messages import Failure, progress
from .remote import command
from .results import KERNEL, KINDS

CLIENTS_IN_CHANGE = 64


class Cluster:
    def __init__(self, machines: Machines, kind: str) -> None:
        self.machines, self.kind = machines, kind
        self.links, self.options = machines.links, machines.options
        self.port = self.options.port + KINDS.index(kind)
        self.dir = f"{kind}-admin"
        self.conf = ["-c", f"{self.dir}/cluster.conf"]
        self.login = [*self.conf, "-k", f"{self.dir}/client.key", "--timeout", self.options.timeout]
        hosts = [f"[{m.address}]" if ":" in m.address else m.address for m in machines.replicas]
        self.bundles = json.loads(self._admin(
            "pbftctl", "init", "--json", "-o", self.dir, *(f"{x}:{self.port}" for x in hosts),
            *(f"--set={x}" for x in self.options.set)))["bundles"]

    def _admin(self, *words: object) -> str:
        return self.links.each([self.machines.client.link], *words)[0]

    def _logs(self) -> list[str]:
        """Return the last lines of the replicas' logs, which are about to be removed."""
        links = [m.link for m in self.machines.replicas]
        logs = self.links.each(links, "tail", "-n", 2, f"{self.kind}.log")
        return [f"{x.name}: {line}" for x, log in zip(links, logs) for line in log.splitlines()]

    def settings(self) -> dict[str, str]:
        """Return the section [Cluster] of the cluster file, except for this cluster's identity."""
        section = self._admin("cat", self.conf[1]).partition("[Cluster]\n")[2].partition("\n[")[0]
        return {key: value for key, value in re.findall(r"^(\w+) *= *(.*)$", section, re.M)
                if key != "Id"}

    def start(self) -> None:
        replicas, bundle = self.machines.replicas, f"{self.kind}.bundle"
        # The agent writes a bundle itself, so that its key is on no command line.
        self.links.run({m.link: command("write", bundle, self._admin("cat", path))
                        for m, path in zip(replicas, self.bundles)})
        daemons = self.links.run({m.link: command(
            "pbftctl", "join", bundle, "--dir", self.kind,
            f"--name={m.instance}" if self.kind == KERNEL else "--userspace") for m in replicas})
        # By default only a kernel replica's daemon would poll before it sleeps.
        polling = "--spin" if self.kind == KERNEL else "--busy-poll", self.options.spin
        self.links.run({m.link: command("daemon", self.kind, *shlex.split(daemon), *polling,
                                        "--journal-size", self.options.journal_size)
                        for m, daemon in zip(replicas, daemons)})

    def wait(self) -> None:
        """Wait until the replicas have enabled a cluster version, which takes all of them."""
        deadline = time.monotonic() + self.options.timeout
        client = self.machines.client.link
        while True:
            members, problems = self.links.attempt(
                {client: command("pbftctl", "members", "--json", *self.login)})
            if problems:
                raise Failure(*problems, *self._logs(),
                              f"the {self.kind} cluster does not begin; all machines must reach "
                              f"each other at UDP and TCP port {self.port}")
            if json.loads(members[client])["cluster_version"] > 1:
                return
            if time.monotonic() > deadline:
                raise Failure(*self._logs(), f"the {self.kind} cluster enables no cluster version: "
                              "a replica is cut off, or --set prevents it")
            self.links.pause(0.5)

    def register(self, steps: list[str]) -> None:
        for first in range(0, len(steps), CLIENTS_IN_CHANGE):
            words = " ".join(steps[first:first + CLIENTS_IN_CHANGE]).split()
            self._admin("write", "change", self._admin("pbftctl", "change", *self.conf, *words))
            self._admin("pbftctl", "sign", "change", *self.conf, "-k", f"{self.dir}/admin.key")
            self._admin("pbftctl", "submit", "change", *self.login)

    def bench(self, demand: Demand) -> Outcome:
        commands = [command("pbft-bench", *self.conf, "--keys", ".", "--timeout",
                            self.options.timeout, "--json", "-", *options)
                    for options in demand.split(self.machines.processes)]
        return Outcome(json.loads(self.links.run(
            {self.machines.client.link: command("benches", *commands)},
            demand.ops * self.options.timeout or demand.warmup + demand.seconds)[0]))

    def health(self) -> Any:
        """Return each replica's report. Fewer replicas would give other figures, so all must vote.
        """
        deadline = time.monotonic() + self.options.timeout
        while True:
            reports = json.loads(self._admin("status", *self.login))["replicas"]
            absent = [f"{m.link.name}: the {self.kind} replica is {report['state']}, not voting"
                      for m, report in zip(self.machines.replicas, reports)
                      if report["state"] != "voting"]
            if not absent:
                return reports
            if time.monotonic() > deadline:
                raise Failure(*absent)
            self.links.pause(0.5)


def set_up(machines: Machines) -> list[Cluster]:
    links, clients = machines.links, max(machines.options.clients)
    progress("making the keys")
    machines.make_homes()
    clusters = [Cluster(machines, kind) for kind in KINDS]
    steps, = links.each([machines.client.link], "make_keys",
                        *range(FIRST_CLIENT, FIRST_CLIENT + clients))
    progress("starting the replicas")
    links.each((m.link for m in machines.replicas), "load_module")
    for cluster in clusters:
        cluster.start()
    for cluster in clusters:
        progress(f"waiting for the {cluster.kind} cluster")
        cluster.wait()
        cluster.register(steps.splitlines())
        # Every client has been seen.
        cluster.bench(Demand(clients, "-w put --sequential", 4 * clients))
    return clusters
