# SPDX-License-Identifier: GPL-2.0
"""The events of a cluster's life for which an operator stops the clients."""
import random
import shutil
import subprocess
from pathlib import Path

import pbft

from . import actions, maintenance
from .clients import operator
from .cluster import BUNDLES, CONF, SAVED_CONF
from .common import Failure
from .monitor import Monitor

SNAPSHOT = "backup"
IMPORTED = "key-", "record-"        # the keys of the workloads that continue after an event


def _new_revision(monitor: Monitor) -> int:
    monitor.members()
    with operator() as client:
        client.put("revision", b"")
        return int(client.revision())


def _begin_from_snapshot(monitor: Monitor, before: int, programs: Path, from_etcd: bool) -> None:
    monitor.cluster.restore(SNAPSHOT, programs, from_etcd)
    monitor.forget_checkpoints()
    if (after := _new_revision(monitor)) <= before:
        raise Failure(f"a restore has turned revision {before} into {after}")


def restore(monitor: Monitor, rng: random.Random) -> None:
    """Restore one snapshot on new machines, once or twice."""
    correct = [m for m in monitor.members().voters if not m.byzantine]
    source = rng.choice(correct)
    last = max(machine.status().get("last_exec", 0) for machine in correct)
    monitor.wait(f"{source} to execute batch {last}",
                 lambda: source.status().get("last_exec", 0) >= last, 0.3)
    maintenance.save(monitor, source, SNAPSHOT)
    shutil.copy(CONF, SAVED_CONF)
    for _ in range(rng.choice((1, 1, 2))):
        before = _new_revision(monitor)
        monitor.log(f"the snapshot of {source} is restored after revision {before}")
        _begin_from_snapshot(monitor, before, source.programs, from_etcd=False)


def _contents(client: pbft.Client) -> dict[bytes, bytes]:
    return {record.key: record.value
            for prefix in IMPORTED for record in client.range(prefix, prefix=True)}


def import_from_etcd(monitor: Monitor, programs: Path) -> None:
    """Move the keys to etcd, and from its snapshot to a new cluster that runs these programs."""
    from . import etcd_snapshot     # the VM has no gRPC

    monitor.members()
    with operator() as client:
        contents = _contents(client)
    monitor.log(f"{len(contents)} keys are imported from etcd by {programs}")
    _begin_from_snapshot(monitor, etcd_snapshot.save(contents, SNAPSHOT), programs, from_etcd=True)
    with operator() as client:
        if _contents(client) != contents:
            raise Failure("the imported keys differ from those of etcd")


def cold_copy(monitor: Monitor, rng: random.Random) -> None:
    """Copy the disks of the stopped cluster, use it further, and go back as backup.rst says."""
    voters, mark = monitor.members().voters, rng.randbytes(8)

    def stop_all() -> None:
        for machine in voters:
            actions.stop(monitor, machine, rng)

    with operator() as client:
        client.put("copied", mark)
    monitor.log("all machines are stopped and copied")
    stop_all()
    for machine in voters:
        subprocess.run(["cp", "-a", "--sparse=always", machine.name, f"{machine}.copy"], check=True)
        machine.start()
    monitor.members()
    with operator() as client:
        client.put("copied", b"later")
    if rng.random() < 0.5:
        actions.new_epoch(monitor, rng, set())
    monitor.log("all machines go back to their copies")
    stop_all()
    monitor.forget_checkpoints()
    for machine in voters:
        shutil.rmtree(machine.name)
        Path(f"{machine}.copy").rename(machine.name)
        machine.start()
    for conf in CONF, str(BUNDLES / CONF):
        shutil.copy(rng.choice(voters).db / "members" / CONF, conf)
    monitor.members()
    with operator() as client:
        if client.get("copied") != mark:
            raise Failure("the cluster does not serve the state of its copy")
