# SPDX-License-Identifier: GPL-2.0
"""Runs one episode: injects its faults, performs its action, and ends the faults.

The cluster must serve clients while the impaired voters weigh no more than Faults. Crashes and
partitions may exceed that, and the cluster then only has to stay safe and recover afterwards.
Wiped and Byzantine replicas never exceed it.
"""
import errno
import random
import signal
from collections.abc import Callable

from . import actions, slowness
from .common import CLIENT_HOST, PROGRAMS
from .faulty_client import FaultyClient
from .injector import ALWAYS
from .machine import Machine
from .monitor import Monitor
from .plan import INIT, Episode

YEAR = 365 * 86400


class Faults:
    """Each fault of plan.FAULTS is the method of that name."""

    def __init__(self, monitor: Monitor, rng: random.Random) -> None:
        self.monitor, self.cluster, self.rng = monitor, monitor.cluster, rng
        self.impaired: set[Machine] = set()
        self.unreachable: set[Machine] = set()
        self.exercised: set[str] = set()
        self._injecting: list[tuple[str, Machine, int]] = []
        self._slow: list[tuple[str, Machine, int]] = []
        self._checks: list[Callable[[], None]] = []
        self._undo: list[Callable[[], None]] = []

    def inject(self, name: str) -> None:
        self.exercised.add(name)
        getattr(self, name.replace("-", "_"))()

    def check(self) -> None:
        """Check what must hold while the faults last, if the cluster tolerates them."""
        for check in self._checks:
            check()
        # Other faults may slow down the backups too, and the primary then does not stand out.
        if len(self.exercised) == 1:
            for _, machine, _ in self._slow:
                slowness.await_replacement(self.monitor, machine)

    def await_injections(self) -> None:
        """Wait up to 2 s for each injected fault to trigger, or else count it as not exercised."""
        for name, machine, before in self._injecting:
            for _ in range(20):
                if machine.injector.injected > before or machine in self.unreachable:
                    break
                self.monitor.sleep(0.1)
            if machine.injector.injected == before:
                self.exercised.discard(name)
        self.exercised -= {name for name, machine, before in self._slow
                           if machine.injector.delayed == before}

    def heal(self) -> None:
        self.monitor.log("the faults end")
        self.cluster.network.heal()
        self.cluster.step_clocks(0)
        for machine in self.cluster.machines:
            control = machine.injector
            control.disk_rate = control.alloc_rate = control.stale_rate = 0
            control.delay()
        for undo in self._undo:
            undo()

    def _victim(self, what: str, eligible: Callable[[Machine], bool] = lambda _: True) -> Machine:
        """Choose the machine for a fault, preferring a voter without one, and mark it impaired."""
        voters = self.cluster.members.voters
        candidates = ([m for m in voters if eligible(m) and m not in self.impaired]
                      or [m for m in self.cluster.machines if eligible(m) and not m.retired])
        victim = self.rng.choice(candidates)
        self.impaired.add(victim)
        self.monitor.log(f"{victim}: {what}")
        return victim

    def _crash(self, machine: Machine) -> None:
        self.unreachable.add(machine)
        if machine.running:
            machine.kill()
            self._undo.append(lambda: None if machine.running else machine.start())

    def kill(self) -> None:
        self._crash(self._victim("killed"))

    def blackout(self) -> None:
        self.monitor.log("all machines are killed")
        for machine in self.cluster.machines:
            machine.send_signal(signal.SIGKILL)
        for machine in self.cluster.machines:
            self.impaired.add(machine)
            self._crash(machine)

    def pause(self) -> None:
        victim = self._victim("paused")
        self.unreachable.add(victim)
        victim.pause(True)
        self._undo.append(lambda: victim.pause(False))

    def partition(self) -> None:
        shape = self.rng.choice(("isolated", "isolated", "inbound", "outbound", "one link", "pair"))
        side = [self._victim(f"partition, {shape}") for _ in range(2 if shape == "pair" else 1)]
        others = [machine for machine in self.cluster.machines if machine not in side]
        if shape == "one link":
            others = [self.rng.choice(others)]
        links = [(a.host, b.host) for a in side for b in others if shape != "inbound"]
        links += [(b.host, a.host) for a in side for b in others if shape != "outbound"]
        if shape == "isolated":
            self.unreachable.update(side)
        self.cluster.network.add_loss(links, 1)

    def loss(self) -> None:
        # The workload that fills a store sends operations of up to 40 fragments, which rarely
        # arrive whole under heavy loss. So use less loss there.
        large = "full-store" in self.cluster.plan
        share = self.rng.choice((0.02, 0.05) if large else (0.02, 0.1, 0.2))
        # Beside a failed voter, each batch needs every message of the others. With the default
        # timeouts and a fifth of the packets lost, an operation can then take minutes.
        if INIT in self.cluster.plan and self.impaired:
            share = min(share, 0.1)
        self.monitor.log(f"{share:.0%} of all packets are lost")
        hosts = [CLIENT_HOST, *(machine.host for machine in self.cluster.machines)]
        self.cluster.network.add_loss([(a, b) for a in hosts for b in hosts if a != b], share)

    def distance(self) -> None:
        """Replies are late, and lose single fragments. A kernel replica's are only lost."""
        delay, share = self.rng.choice((2, 10, 25)), self.rng.choice((0.01, 0.03))
        self.monitor.log(f"replies are {delay} ms late, and {share:.0%} of datagrams are lost")
        for machine in self.cluster.machines:
            machine.injector.reply_ms, machine.injector.reply_loss = delay, int(share * ALWAYS)
        self.cluster.network.add_loss([(machine.host, CLIENT_HOST)
                                       for machine in self.cluster.machines if machine.in_kernel],
                                      share)

    def all_clocks(self) -> None:
        if any(machine.in_kernel for machine in self.cluster.machines):
            self.exercised.discard("all-clocks")    # the test cannot step a kernel replica's clock
            return
        actions.await_version(self.monitor)
        offset = self.rng.choice((-YEAR, -3600, 3600, YEAR))
        self.monitor.log(f"all clocks are off by {offset} s")
        self.cluster.step_clocks(offset)

    def clock(self) -> None:
        offset = self.rng.choice((-1, 1)) * self.rng.choice((2, 3600, YEAR))
        self._victim(f"the clock is off by {offset} s").injector.clock_offset = offset

    def _count_injections(self, name: str, machine: Machine) -> None:
        self._injecting.append((name, machine, machine.injector.injected))

    def _disk(self, name: str, error: int) -> None:
        rate = self.rng.choice((ALWAYS, ALWAYS // 10, ALWAYS // 50))
        victim = self._victim(f"{rate} ppm of disk accesses fail with {errno.errorcode[error]}")
        self._count_injections(name, victim)
        victim.injector.disk_errno, victim.injector.disk_rate = error, rate

    def disk_full(self) -> None:
        self._disk("disk-full", errno.ENOSPC)

    def disk_error(self) -> None:
        self._disk("disk-error", errno.EIO)

    def _delay(self, name: str, field: str, at_primary: bool) -> None:
        delay = round(1000 * slowness.DELAY * self.cluster.timeout)
        healthy = [m for m in self.cluster.members.voters if m not in self.impaired]
        primary = slowness.primary(self.cluster, healthy) if at_primary else None
        victim = self._victim(f"{field} is {delay}", lambda m: primary in (m, None))
        self._slow.append((name, victim, victim.injector.delayed))
        setattr(victim.injector, field, delay)

    def slow_disk(self) -> None:
        self._delay("slow-disk", "flush_ms", self.rng.random() < 0.7)

    def slow_proposer(self) -> None:
        self._delay("slow-proposer", self.rng.choice(("proposal_ms", "intake_ms")), True)

    def faulty_client(self) -> None:
        client = FaultyClient(self.monitor, self.rng)
        self._checks.append(client.await_faults)
        self._undo.append(client.stop)

    def allocation(self) -> None:
        rate = self.rng.choice((ALWAYS // 50, ALWAYS // 500))
        victim = self._victim(f"{rate} ppm of allocations fail")
        self._count_injections("allocation", victim)
        victim.injector.alloc_rate = rate

    def _await_naming(self, liar: Machine) -> None:
        def is_named() -> bool:
            return liar.address in self.monitor.naming.named()

        def may_lie() -> bool:
            return liar not in self.unreachable and liar in self.monitor.members().voters

        self.monitor.wait(f"a client to name {liar}", lambda: is_named() or not may_lie(), 0.3)
        self.monitor.log(f"{liar} is {'named' if is_named() else 'no longer asked'}")

    def wrong_results(self) -> None:
        # Only one machine is ever Byzantine, because it may keep wrong results in its state.
        known = [machine for machine in self.cluster.machines
                 if machine.byzantine and not machine.retired]
        victim = self._victim("returns wrong results", lambda m: not known or m in known)
        victim.byzantine = True
        mvcc = "mvcc" in self.cluster.plan
        if victim.programs == PROGRAMS:
            victim.set_forger("byzantine-pbftd" if mvcc else "stale-pbftd")
            self._undo.append(lambda: victim.set_forger(""))
            # The module's read cache answers for a daemon whose service merely reads stale values.
            if mvcc or not victim.in_kernel:
                self._checks.append(lambda: self._await_naming(victim))
        if mvcc:
            return
        self._count_injections("wrong-results", victim)
        victim.injector.stale_rate = self.rng.choice((ALWAYS, ALWAYS // 3))


def run(episode: Episode, monitor: Monitor) -> set[str]:
    """Run one episode, and return the names of the faults and the action that it exercised."""
    cluster, rng = monitor.cluster, random.Random(episode.seed)
    monitor.log(f"episode {episode}")
    monitor.members()
    faults = Faults(monitor, rng)
    # The rate of loss depends on whether a voter has failed, so the loss begins last.
    for name in sorted(episode.faults, key=lambda name: name == "loss"):
        faults.inject(name)
    if cluster.members.tolerates(faults.impaired):
        faults.check()
        monitor.progress(3)
        if "replace-after" in cluster.plan:
            actions.await_replacement(monitor, faults.unreachable, faults.impaired)
        if episode.action:
            action = getattr(actions, episode.action.replace("-", "_"))
            if action(monitor, rng, faults.impaired) is not False:
                faults.exercised.add(episode.action)
        monitor.progress(6)
    else:
        monitor.sleep(rng.uniform(0.1, 1.5))
    faults.await_injections()
    faults.heal()
    # Wait until all replicas have recovered, because the next episode may impair another one.
    monitor.settle()
    return faults.exercised
