# SPDX-License-Identifier: GPL-2.0
"""What operators do to a cluster. Each action of plan.ACTIONS is the function of that name."""
import random
import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import Optional

from .cluster import CONF, FULL_SIZES, Members, output_of
from .common import PROGRAMS
from .machine import Machine
from .maintenance import hand_over, snapshot  # noqa: F401
from .monitor import Monitor

# Given the current members, returns the arguments for "pbftctl change", or None if no change is
# needed any more.
Steps = Callable[[Members], Optional[list[str]]]
LOSSY_SECONDS = 30


def change(monitor: Monitor, steps_for: Steps) -> None:
    """Submit a membership change until it succeeds.

    An attempt may fail because the cluster has replaced a voter by itself meanwhile.
    """
    def attempt() -> bool:
        steps = steps_for(monitor.members())
        if not steps:
            return True
        Path("change").write_text(output_of("change", "-c", CONF, *steps))
        output_of("sign", "change", "-c", CONF, "-k", "admin.key")
        monitor.log(f"change {' '.join(steps)}")
        status, text = monitor.pbftctl("submit", "change")
        monitor.log(text if status else "the change holds")
        return not status

    monitor.wait("a change of the cluster", attempt, 0.2)
    monitor.members()


def add_standby(monitor: Monitor, replace_after: str) -> None:
    standby = monitor.cluster.machines[-1]
    key = str(standby.key)
    output_of("genkey", key)
    steps = ["standby", standby.endpoint, output_of("pubkey", key).strip(),
             output_of("pubkey", "--sign", key).strip(), "set", f"ReplaceAfter={replace_after}"]
    change(monitor, lambda members: None if members.standbys else steps)
    shutil.copy(CONF, standby.conf)
    standby.start()


def await_replacement(monitor: Monitor, unreachable: set[Machine], impaired: set[Machine]) -> None:
    """With ReplaceAfter, a healthy standby must take the place of an unreachable voter."""
    cluster, began = monitor.cluster, time.monotonic()

    def replaced() -> bool:
        # While a voter is unreachable, each batch needs every message of the others, so heavy
        # packet loss may delay the replacement without bound. So end the loss after a while; the
        # replacement must then complete.
        if time.monotonic() - began > LOSSY_SECONDS and cluster.network.end_random_loss():
            monitor.log("the loss of packets ends")
        return impaired.issuperset(monitor.members().standbys)

    if unreachable.intersection(cluster.members.voters):
        monitor.wait("an automatic replacement", replaced, 0.3)
        monitor.log(f"epoch {cluster.members.epoch} has begun")
        monitor.progress(10)


def membership(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    kind = rng.choice(("replace", "replace", "grow", "rekey", "set", "client"))
    count = len(monitor.cluster.plan.weights)
    position = rng.randrange(count)

    def has_standby(members: Members) -> bool:
        return bool(members.standbys) and members.standbys[0] not in impaired

    def replace(members: Members) -> list[str]:
        # Replace an impaired voter if there is one. Otherwise it and the new voter, which must
        # catch up first, would be two failures at once.
        ids = [i for i, voter in enumerate(members.voters) if voter in impaired] or [position]
        return ["replace", str(ids[0]), str(count)] if has_standby(members) else ["rekey"]

    if kind == "replace":
        change(monitor, replace)
    elif kind == "grow" and not impaired:
        change(monitor, lambda members: ["add", str(count)] if members.standbys else None)
        monitor.settle()
        change(monitor, lambda members: None if members.standbys else ["remove", str(count)])
    elif kind == "set":
        setting = rng.choice(("CheckpointInterval=2", "BatchMax=2", "Pipeline=1", "Mtu=1024",
                              "Mac=hmac(sha256)", "InlineMax=100"))
        change(monitor, lambda _: ["set", setting])
    elif kind == "client":
        number = str(rng.randrange(1000, 10**6))
        output_of("genkey", f"keys/{number}.key")
        public = output_of("pubkey", f"keys/{number}.key").strip()

        def registered() -> bool:
            return public in Path(CONF).read_text()

        change(monitor, lambda _: None if registered() else ["client", number, public])
    else:
        change(monitor, lambda _: ["rekey"])


def _stop(monitor: Monitor, machine: Machine, rng: random.Random) -> None:
    if rng.random() < 0.5:
        machine.terminate()
        monitor.wait(f"{machine} to exit after SIGTERM", machine.has_exited)
    machine.kill()


def local_options(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Restart one machine after the other with other options, and upgrade some."""
    cluster = monitor.cluster
    # Replicas of the old release diverge in a full store if their --map-size differs.
    if "full-store" not in cluster.plan:
        cluster.map_size = rng.choice((32, 64, 1024)) << 10
    elif all(machine.programs == PROGRAMS for machine in cluster.machines):
        cluster.map_size = rng.choice([size for size in FULL_SIZES if size != cluster.map_size])
    for machine in rng.sample(cluster.machines, len(cluster.machines)):
        cluster.choose_options(machine, rng)
        if machine in impaired:
            continue
        _stop(monitor, machine, rng)
        if rng.random() < 0.5:
            machine.programs = PROGRAMS
        monitor.log(f"{machine} restarts with {' '.join(machine.options)}")
        machine.start()
        monitor.progress(4)


def migration(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Upgrade one machine after the other, and let each vote for state format 2."""
    machines = monitor.cluster.machines
    # Skip the migration if an impaired machine runs the old release. That machine cannot be
    # upgraded now, and might return as a voter after the switch to format 2.
    if any(machine.programs != PROGRAMS for machine in impaired):
        return
    for machine in rng.sample(machines, len(machines)):
        machine.migrates = True
        if machine in impaired:
            continue
        _stop(monitor, machine, rng)
        machine.programs = PROGRAMS
        monitor.log(f"{machine} restarts with --migrate")
        machine.start()
        monitor.progress(4)

    def has_switched() -> bool:
        return any("switched to state format 2" in machine.log.read_text(errors="replace")
                   for machine in machines)

    # Wait for the switch only if all machines were restarted. If not, it may happen at any later
    # time, during other faults.
    if not impaired:
        monitor.wait("the switch to state format 2", has_switched, 0.2)


def wipe(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Remove the database of a voter, its journal, or both."""
    voters = monitor.members().voters
    victim = rng.choice([m for m in voters if m.byzantine] or voters)
    database, journal = rng.choice(((True, True), (True, True), (True, False), (False, True)))
    monitor.log(f"{victim} loses" + " database" * database + " journal" * journal)
    victim.kill()
    victim.wipe(database, journal)
    shutil.copy(CONF, victim.conf)
    victim.start()
