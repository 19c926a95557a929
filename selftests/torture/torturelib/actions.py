# SPDX-License-Identifier: GPL-2.0
"""What operators do to a cluster. Each action of plan.ACTIONS is the function of that name."""
import contextlib
import random
import re
import shutil
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Optional

from . import injector
from .cluster import CONF, FULL_SIZES, Members, output_of
from .common import PROGRAMS, VERSIONS, Failure
from .damage import damage  # noqa: F401
from .jobs import Jobs
from .machine import Machine
from .maintenance import await_ready, rolling_restart
from .maintenance import hand_over, snapshot  # noqa: F401
from .monitor import Monitor
from .plan import INIT
from .transfer import transfer  # noqa: F401

# Given the current members, returns the arguments for "pbftctl change", or None if no change is
# needed any more.
Steps = Callable[[Members], Optional[list[str]]]
EXIT_TIMEOUT = 3        # pbftctl's exit status after a timeout
LOSSY_SECONDS = 30
ID_LEASE_SECONDS = 30   # for how long the replicas reserve a client id for one machine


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


def add_client(monitor: Monitor, number: int, key: str) -> None:
    output_of("genkey", key)
    public = output_of("pubkey", key).strip()
    steps = ["client", str(number), public, "assign", str(number), "all"]
    change(monitor, lambda _: None if public in Path(CONF).read_text() else steps)


def _invite(monitor: Monitor, new: Machine, old: Machine) -> None:
    monitor.log(f"{new} is invited to replace {old}")

    def invited() -> bool:
        status, text = monitor.run_pbftctl("invite", new.address, "--replace", old.address)
        monitor.log(text)
        if status not in (0, EXIT_TIMEOUT):
            raise Failure(text)
        return not status

    monitor.wait(f"the invitation of {new}", invited)
    new.join(monitor.cluster.bundle(new))
    new.start()


def _replace(monitor: Monitor, old: Machine) -> None:
    """Replace the voter by a new machine as replace.rst says, and switch the old one off."""
    new = monitor.cluster.new_machine(like=old)
    _invite(monitor, new, old)
    monitor.wait(f"{new} to become a voter", lambda: new in monitor.members().voters, 0.3)
    old.retire()
    monitor.log(f"{new} has replaced {old}")


def _reinstall(monitor: Monitor, machine: Machine) -> None:
    """Let a voter that has lost its disk return at its own endpoint."""
    epoch = monitor.members().epoch
    machine.kill()
    _invite(monitor, machine, machine)
    monitor.wait(f"{machine} to return", lambda: monitor.members().epoch > epoch
                 and machine.status().get("state") == "up", 0.3)
    monitor.log(f"{machine} has returned at its own endpoint")


def invite(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Replace the impaired voter, or else one or all of the voters, one after the other."""
    voters = monitor.members().voters
    faulty = [machine for machine in voters if machine in impaired]
    for old in faulty or rng.sample(voters, rng.choice((1, 1, len(voters)))):
        if (not faulty or not old.running) and rng.random() < 0.4:
            _reinstall(monitor, old)
        else:
            _replace(monitor, old)
        monitor.settle()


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


def new_epoch(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    change(monitor, lambda _: ["rekey"])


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

    if kind in ("replace", "grow") and INIT in monitor.cluster.plan:
        invite(monitor, rng, impaired)
    elif kind == "replace":
        change(monitor, replace)
    elif kind == "grow" and not impaired:
        change(monitor, lambda members: ["add", str(count)] if members.standbys else None)
        monitor.settle()
        change(monitor, lambda members: None if members.standbys else ["remove", str(count)])
    elif kind == "set":
        interval = 8 if INIT in monitor.cluster.plan else 2     # a window has at most 32 of them
        setting = rng.choice((f"CheckpointInterval={interval}", "BatchMax=2", "Pipeline=1",
                              "Mtu=1024", "Mac=hmac(sha256)", "InlineMax=100"))
        change(monitor, lambda _: ["set", setting])
    elif kind == "client":
        number = rng.randrange(1000, 10**6)
        add_client(monitor, number, f"keys/{number}.key")
    else:
        new_epoch(monitor, rng, impaired)


def stop(monitor: Monitor, machine: Machine, rng: random.Random) -> None:
    if rng.random() < 0.5:
        machine.terminate()
        monitor.wait(f"{machine} to exit after SIGTERM", machine.has_exited)
    machine.kill()


def local_options(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Restart one machine after the other with other options, and upgrade some."""
    cluster = monitor.cluster
    if "full-store" not in cluster.plan:
        cluster.map_size = rng.choice((32, 64, 1024)) << 10
    else:
        cluster.map_size = rng.choice([size for size in FULL_SIZES if size != cluster.map_size])
    for machine in rng.sample(cluster.machines, len(cluster.machines)):
        cluster.choose_options(machine, rng)
        if machine in impaired or machine.retired:
            continue
        stop(monitor, machine, rng)
        if rng.random() < 0.5:
            machine.programs = PROGRAMS
        monitor.log(f"{machine} restarts with {' '.join(machine.options)}")
        machine.start()
        monitor.progress(4)


def upgrade(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Upgrade one machine after the other. A killed one is upgraded when it returns.

    With the feature "old-release", some keep the previous release.
    """
    voters = monitor.members().voters
    count = rng.randrange(1, len(voters)) if monitor.cluster.mixed else len(voters)
    for machine in rng.sample(voters, count):
        machine.programs = PROGRAMS
        if machine in impaired:
            continue
        stop(monitor, machine, rng)
        monitor.log(f"{machine} is upgraded")
        machine.start()
        await_ready(monitor, machine, impaired)
        monitor.progress(8)


def upgrade_standbys(monitor: Monitor) -> None:
    """An old standby could not become a voter once the voters have enabled the next version."""
    voters = monitor.members().voters
    for machine in monitor.cluster.machines:
        if machine.programs != PROGRAMS and machine not in voters and machine.running:
            monitor.log(f"{machine} is upgraded")
            machine.kill()
            machine.programs = PROGRAMS
            machine.start()


def await_version(monitor: Monitor, previous: bool = False) -> None:
    """Wait until the voters have enabled the cluster version of this or the previous release."""
    top = re.findall(r"#define PBFT_CLUSTER_VERSION_MAX (\d+)", VERSIONS.read_text("utf-8"))[0]
    version = int(top) - previous
    monitor.wait(f"cluster version {version}", lambda: any(
        f"the cluster version is now {version}" in machine.log.read_text(errors="replace")
        for machine in monitor.cluster.machines
        if machine.starts and machine not in monitor.cluster.ended), 0.2)


def wipe(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Remove the database of a voter, its journal, or both."""
    voters = monitor.members().voters
    victim = rng.choice([m for m in voters if m.byzantine] or voters)
    database, journal = rng.choice(((True, True), (True, True), (True, False), (False, True)))
    monitor.log(f"{victim} loses" + " database" * database + " journal" * journal)
    victim.kill()
    if database and journal and INIT in monitor.cluster.plan:
        # A machine that has lost its disk joins again, which works only in the first epoch.
        if monitor.cluster.members.epoch > 1:
            _reinstall(monitor, victim)
            return
        victim.join(monitor.cluster.bundle(victim))
    else:
        victim.wipe(database, journal)
        shutil.copy(CONF, victim.conf)
    victim.start()


def lying_peer(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> bool:
    """Stop a voter until it must fetch a state, and let another one lie to it about the changes.

    Return False if the Byzantine peer was never asked.
    """
    voters = monitor.members().voters
    peer = rng.choice([m for m in voters if m.byzantine] or voters)
    victim = rng.choice([m for m in voters if m is not peer])
    monitor.log(f"{peer} lies about changes")
    peer.set_forger("lying-pbftd")
    monitor.settle()
    monitor.log(f"{victim} is stopped, and falls behind")
    victim.kill()
    monitor.leave_behind(victim)
    victim.start()
    monitor.settle()
    lies = peer.log.read_text(errors="replace").count("lying about the changes")
    monitor.log(f"{victim} has caught up beside {lies} lies")
    peer.set_forger("")
    return lies > 0


def cut_off(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Cut a job off after its request, until others have taken its id and the replicas have
    forgotten that. The job may then fail, but its put must not execute again."""
    jobs = next(workload for workload in monitor.workloads if isinstance(workload, Jobs))

    @contextlib.contextmanager
    def no_other_jobs() -> Iterator[None]:
        monitor.wait("a job to end", lambda: jobs.running.acquire(timeout=0.5))
        jobs.suspended = True
        yield
        jobs.suspended = False
        jobs.running.release()

    with no_other_jobs():
        network = injector.create(Path(f"cut-{rng.getrandbits(32)}.inject"))
        network.cut = injector.CUT_AFTER_REQUEST
        key, process = jobs.launch(3600, network)
        monitor.wait(f"the request of {key}", lambda: network.cut == injector.CUT)
    monitor.log(f"{key} is cut off")
    monitor.sleep(ID_LEASE_SECONDS + 1)
    monitor.progress(2)
    with no_other_jobs():
        if rng.random() < 0.7:
            rolling_restart(monitor, rng, impaired)
        else:
            new_epoch(monitor, rng, impaired)
        network.cut = 0
        monitor.wait(f"{key} to end", lambda: process.poll() is not None)
    monitor.log(f"{key} is connected again: {process.communicate()[1].strip() or 'done'}")
