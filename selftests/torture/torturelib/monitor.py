# SPDX-License-Identifier: GPL-2.0
"""Waits for conditions, and checks the running cluster meanwhile. This is the liveness checker."""
import json
import subprocess
import time
from collections.abc import Callable
from typing import Any

from .checkers import Digests, check_agreed_time
from .cluster import ADMIN_CLIENT, CLOCK_SKEW, CONF, Cluster, Members
from .common import PROGRAMS, Failure
from .machine import Machine
from .naming import Naming
from .workloads import Workload

TICK = 0.05


class Monitor:
    def __init__(self, cluster: Cluster, workloads: list[Workload], patience: float) -> None:
        self.cluster = cluster
        self.workloads = workloads
        self.digests = Digests()
        self.naming = Naming()
        self.patience = patience
        self._checks = 0

    def log(self, text: str) -> None:
        with open("events.log", "a", encoding="utf-8") as file:
            print(f"{time.monotonic():.3f} checkpoint {self.digests.latest}: {text}", file=file)

    def check(self) -> None:
        machines = {m.host: m for m in self.cluster.machines if m not in self.cluster.ended}
        for host, epoch, seq, digest, state in self.cluster.network.checkpoints():
            if host in machines and not machines[host].byzantine:
                self.digests.add(machines[host].name, epoch, seq, digest, state)
        for machine in self.cluster.machines:
            machine.supervise()
        self.naming.observe(self.cluster.machines)
        self._checks += 1
        if self._checks % 20 == 0:
            self.naming.check(self.cluster.members)
            self._restart_failed_journals()
        for workload in self.workloads:
            if workload.failure:
                raise Failure(f"{workload.name}: {workload.failure}") from workload.failure

    def forget_checkpoints(self) -> None:
        """Call this for a cluster that will repeat the numbers of its epochs and batches."""
        self.check()
        self.digests = Digests()

    def sleep(self, seconds: float) -> None:
        for _ in range(round(seconds / TICK)):
            time.sleep(TICK)
            self.check()

    def wait(self, what: str, condition: Callable[[], object], interval: float = TICK) -> None:
        """Wait for the condition while checking the cluster. Fail after self.patience seconds.

        That limit is many times TimeoutMax, so only a stalled cluster reaches it. Each attempt
        counts for at most two seconds, in case the machine that runs the test was suspended.
        """
        waited = 0.0
        while True:
            began = time.monotonic()
            if condition():
                return
            if waited > self.patience:
                raise Failure(f"no recovery: waited {waited:.0f} s for {what}")
            self.sleep(interval)
            waited += min(time.monotonic() - began, 2)

    def wait_while_answered(self, what: str, workload: Workload, done: Callable[[], bool]) -> None:
        """Wait for a finite task of many operations. Each answer restarts the time limit."""
        while not done():
            answered = workload.answered
            self.wait(what, lambda: workload.answered > answered or done())

    def progress(self, operations: int) -> None:
        """Wait until each client has received this many more answers."""
        for workload in self.workloads:
            workload.goal = workload.answered + operations
        for workload in self.workloads:
            self.wait(f"answers to {workload.name}",
                      lambda: workload.suspended or workload.answered >= workload.goal)

    def leave_behind(self, stopped: Machine) -> None:
        """Wait until this stopped voter can catch up only by fetching a state."""
        peer = next(m for m in self.members().voters if m is not stopped)
        status: dict[str, Any] = {}
        self.wait(f"the status of {peer}", lambda: status.update(peer.status()) or "h" in status)
        # Peers keep their log for one window below the stable checkpoint.
        enough = status["h"] + 3 * status["config"]["window"]
        while self.digests.latest < enough and stopped in self.members().voters:
            self.progress(20)

    def run_pbftctl(self, *arguments: str) -> tuple[int, str]:
        """Run pbftctl while checking the cluster. Return its status, and its output or error."""
        process = subprocess.Popen([PROGRAMS / "pbftctl", *arguments], stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, text=True, errors="replace")
        self.wait(f"pbftctl {arguments[0]}", lambda: process.poll() is not None)
        output, error = process.communicate()
        return process.returncode, (error if process.returncode else output).strip()

    def pbftctl(self, *arguments: str, timeout: str = "600min") -> tuple[int, str]:
        """Run pbftctl as a client of the cluster."""
        return self.run_pbftctl(*arguments, "-c", CONF, "-k", f"keys/client-{ADMIN_CLIENT}.key",
                                "--timeout", timeout)

    def members(self) -> Members:
        """Return the present members. This also updates the cluster file."""
        if "administrators" in self.cluster.plan:
            status, text = self.pbftctl("members", "--json")
            if status:
                raise Failure(text)
            self.cluster.set_members(json.loads(text))
        return self.cluster.members

    def settle(self) -> None:
        """Wait until every voter votes, and agrees with the others on a new checkpoint."""
        since = self.digests.latest
        self.wait("a new checkpoint", lambda: self.digests.latest > since)
        recovered: set[tuple[int, Machine]] = set()

        def all_recovered() -> bool:
            members = self.members()
            epoch, voters = members.epoch, members.voters
            recovered.update([(epoch, m) for m in voters if (epoch, m) not in recovered
                              and self._has_recovered(m, epoch, since)])
            return all((epoch, m) in recovered for m in voters)

        self.wait("all voters to vote and catch up", all_recovered, 0.3)
        # The next fault may restart a replica, which then forgets its evidence.
        self.naming.check(self.cluster.members)

    def _has_recovered(self, machine: Machine, epoch: int, since: int) -> bool:
        status = machine.status()
        self.check()
        if status.get("state") == "stopped" and not status["journal"]["failed"]:
            raise Failure(f"the replica on {machine} has stopped: {status.get('reason')}")
        if status.get("state") != "up" or status["config"]["epoch"] != epoch:
            return False
        if (status["mute"] or status["asking"] or status["fetching"] or status["h"] <= since
                or not self.digests.confirms(machine.name, status["checkpoint"],
                                             status["checkpoint_digest"])):
            return False
        check_agreed_time(status["time"] - self.cluster.time_lead * 10**9, CLOCK_SKEW)
        return True

    def _restart_failed_journals(self) -> None:
        """Restart a replica whose journal failed once its disk works, as an operator would."""
        for machine in self.cluster.machines:
            repaired = machine.injector.disk_errno and not machine.injector.disk_rate
            if (repaired and machine.running and not machine.paused and machine.has_received_error()
                    and machine.status().get("journal", {}).get("failed")):
                self.log(f"{machine} is restarted, because its journal has failed")
                machine.kill()
                machine.start()
