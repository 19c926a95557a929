# SPDX-License-Identifier: GPL-2.0
"""Runs one seed in the current directory, as the only user of its network namespace."""
import contextlib
import json
import random
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Optional

from . import actions, coordination, faults, lifecycle, tenant, workloads
from .checkers import History
from .cluster import ADMIN_CLIENT, FAULTY_CLIENT, JOB_CLIENT, TENANT_CLIENT, Cluster
from .common import HELPERS, PROGRAMS, Failure
from .expiry import Expiry
from .jobs import Jobs
from .monitor import Monitor
from .pipeline import Pipeline
from .plan import EVIL, INIT, Episode, Plan
from .proofs import Proofs


class Run:
    def __init__(self, plan: Plan, old_release: Optional[Path], kernel: bool,
                 patience: float) -> None:
        self.plan, self._kernel = plan, kernel
        self.cluster = Cluster(plan, old_release, kernel)
        self.history = History()
        self.monitor = Monitor(self.cluster, [], patience)
        self._deletion: Optional[tenant.LargeDeletion] = None
        self._slowdown = 8 if kernel else 1     # kernel runs use a VM, which may be emulated
        self._replace_after = ("10s" if kernel else "1200ms") if "replace-after" in plan else "0"

    def start(self) -> None:
        """Start the machines and the workloads."""
        cluster, monitor = self.cluster, self.monitor
        monitor.log(f"seed {self.plan.seed}: {self.plan}")
        rng = self.plan.random("evil")
        evil = rng.choice(cluster.machines) if EVIL in self.plan else None
        for number, machine in enumerate(cluster.members.voters):
            if machine is not evil:
                machine.start(genesis=True)
                continue
            traits = rng.sample(("equivocate", "macs", "replay", "views"), rng.randint(1, 3))
            machine.byzantine = True
            machine.spawn([str(HELPERS / "evil-replica"), "-c", str(machine.conf),
                           "-k", str(machine.key), "-s", str(number), "-S", str(self.plan.seed),
                           "-t", ",".join(traits)])
        if cluster.mixed or cluster.upgrades:
            actions.await_version(monitor, previous=True)
        if INIT in self.plan:
            actions.add_client(monitor, JOB_CLIENT, f"keys/client-{JOB_CLIENT}.key")
            if any("faulty-client" in episode.faults for episode in self.plan.episodes):
                actions.add_client(monitor, FAULTY_CLIENT, f"keys/client-{FAULTY_CLIENT}.key")
        elif "administrators" in self.plan:
            actions.add_standby(monitor, self._replace_after)
        self._add(*workloads.create(self.plan, self.history))
        if "mvcc" in self.plan:
            self._add(*self._mvcc_workloads())
        if "packing" in self.plan:
            self._add(Pipeline(ADMIN_CLIENT + 5, self.plan))
        if cluster.mixed or cluster.upgrades:
            monitor.settle()
            self._upgrade(self.plan.random("upgrade"))
        if INIT in self.plan:
            self._add(Jobs(self.plan))
        if "roles" in self.plan or "large-deletion" in self.plan:
            self._add_tenant()
        if "full-store" in self.plan:
            monitor.wait("the store to fill", lambda: any(
                w.refused for w in monitor.workloads if isinstance(w, workloads.Records)))
        if evil:
            monitor.progress(20)
            monitor.log(f"{evil}: a correct daemon without a journal replaces evil-replica")
            evil.kill()
            evil.start()
        monitor.settle()
        if evil:
            evil.byzantine = False
        self._add_proofs()

    def _add_proofs(self) -> None:
        """Voters sign only in a cluster that has administrators, and none of an earlier release."""
        if ("administrators" in self.plan and not self.cluster.mixed
                and all(m.programs == PROGRAMS for m in self.cluster.members.voters)):
            actions.await_version(self.monitor)
            self._add(Proofs(self.plan))

    def _add(self, *added: workloads.Workload) -> None:
        for workload in added:
            self.monitor.workloads.append(workload)
            workload.interval *= self._slowdown
            workload.start()

    def _upgrade(self, rng: random.Random) -> None:
        fault = rng.choice(((), ("kill",), ("loss",)))
        faults.run(Episode(fault, "upgrade", rng.getrandbits(32)), self.monitor)
        if not self.cluster.mixed:
            actions.await_version(self.monitor)

    def _add_tenant(self) -> None:
        actions.add_client(self.monitor, TENANT_CLIENT, f"keys/client-{TENANT_CLIENT}.key")
        client = tenant.connect()
        if "roles" in self.plan:
            share = self.plan.random("share").choice(tenant.SHARES)
            self.monitor.log(f"the tenant gets a share of {share} percent")
            actions.change(self.monitor, lambda _: [
                *tenant.RULES, "assign", str(TENANT_CLIENT), "tenant", "share", "tenant", share])
            self._add(tenant.Tenant(client, self.plan))
        if "large-deletion" in self.plan:
            self._deletion = tenant.LargeDeletion(client, self.plan)
            self._add(self._deletion)

    def _prepare(self, episode: Episode) -> None:
        if self.cluster.mixed:
            actions.upgrade_standbys(self.monitor)
        if self._deletion and episode is self.plan.random("deletion").choice(self.plan.episodes):
            filling = self._deletion.filling
            filling.set()
            self.monitor.wait_while_answered("the keys of a large deletion", self._deletion,
                                             lambda: not filling.is_set())

    def _mvcc_workloads(self) -> list[workloads.Workload]:
        watcher = coordination.start_watcher()
        found: list[workloads.Workload] = [Expiry(self.cluster, self.monitor.log)]
        found += [coordination.Coordination(f"transactions-{i}", watcher, self.plan)
                  for i in (1, 2)]
        if not self._kernel:
            from . import etcd_workloads    # the VM has no gRPC
            found += etcd_workloads.create(self.plan, self.history, watcher, self.monitor.log)
        return found

    def finish(self) -> None:
        """Check that clients are served, then read everything back and check the history."""
        monitor = self.monitor
        monitor.progress(2)
        monitor.log("the workloads read everything back")
        for workload in monitor.workloads:
            workload.stopping.set()
        for workload in monitor.workloads:
            monitor.wait_while_answered(f"the final reads of {workload.name}", workload,
                                        lambda: not workload.is_alive())
        monitor.check()
        monitor.naming.check(self.cluster.members)
        self.history.check(Path("history"))

    @contextlib.contextmanager
    def _clients_stopped(self) -> Iterator[None]:
        """End the workloads. Afterwards new ones continue the history and the records."""
        monitor = self.monitor
        self.finish()
        records = next(w for w in monitor.workloads if isinstance(w, workloads.Records))
        monitor.workloads.clear()
        yield
        clients = workloads.create(self.plan, self.history)
        next(w for w in clients if isinstance(w, workloads.Records)).continue_from(records)
        self._add(*clients, Expiry(self.cluster, monitor.log).after_restore())
        monitor.settle()
        self._add_proofs()

    def _perform(self, event: str, rng: random.Random) -> bool:
        """Perform one of plan.EVENTS. Return False if a program that it needs is missing."""
        monitor = self.monitor
        monitor.log(f"event {event}")
        if event in ("replacement", "new-epoch"):
            action = "invite" if event == "replacement" else event
            faults.run(Episode(rng.choice(((), ("kill",))), action, rng.getrandbits(32)), monitor)
        elif event in ("restore", "cold-copy"):
            with self._clients_stopped():
                (lifecycle.restore if event == "restore" else lifecycle.cold_copy)(monitor, rng)
        else:
            programs = self.cluster.old_release if event == "upgrade" else PROGRAMS
            if self._kernel or not shutil.which("etcd") or not programs:
                return False
            with self._clients_stopped():
                lifecycle.import_from_etcd(monitor, programs)
            if event == "upgrade":
                self._upgrade(rng)
        return True

    def execute(self) -> set[str]:
        """Return the features that were exercised, or raise Failure."""
        exercised = set(self.plan.features)
        if not self.cluster.mixed:
            exercised.discard("old-release")
        if not self.cluster.upgrades:
            exercised.discard("upgrade")
        try:
            self.start()
            for episode in self.plan.episodes:
                self._prepare(episode)
                exercised |= faults.run(episode, self.monitor)
            for number, event in enumerate(self.plan.events):
                if self._perform(event, self.plan.random(f"event {number}")):
                    exercised.add(event)
            self.finish()
        except Failure as failure:
            self._save_evidence(failure)
            raise
        finally:
            for machine in self.cluster.machines:
                machine.kill()
        return exercised

    def _save_evidence(self, failure: Failure) -> None:
        self.monitor.log(f"FAILED: {failure}")
        for workload in self.monitor.workloads:
            self.monitor.log(f"{workload.name}: {workload.answered} answers; "
                             f"last error: {workload.last_error or 'none'}")
        self.history.save(Path("history"))
        for machine in self.cluster.machines:
            Path(f"{machine}.json").write_text(json.dumps(machine.status(), indent=1))
