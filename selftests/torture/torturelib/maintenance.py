# SPDX-License-Identifier: GPL-2.0
"""Planned work on a running cluster: hand-overs, snapshots and compaction."""
import json
import random
import re
import shutil
import subprocess
import time
from pathlib import Path

from .cluster import CONF, output_of
from .common import PROGRAMS, Failure
from .machine import Machine
from .monitor import Monitor

READY_SECONDS = 10  # for how long a rollout waits while a fault may keep a voter from being ready


def _name(machine: Machine) -> str:
    return machine.name if machine.in_kernel else f"./{machine.db}"


def _shut_down(monitor: Monitor, machine: Machine) -> None:
    monitor.log(f"{machine} is restarted in good order")
    machine.terminate()
    monitor.wait(f"{machine} to exit after SIGTERM", machine.has_exited)
    if machine.in_kernel:
        monitor.run_pbftctl("down", machine.name)
    machine.kill()


def hand_over(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Make each voter in turn give up its role as primary, or restart it cleanly.

    A fault may prevent such a hand-over, but clients must be served in any case.
    """
    for machine in monitor.members().voters:
        if machine in impaired:
            continue
        if rng.random() < 0.5:
            _, text = monitor.run_pbftctl("step-down", _name(machine))
            monitor.log(f"{machine} steps down: {text}")
        else:
            _shut_down(monitor, machine)
            machine.start()
        monitor.progress(3)


def _is_disturbed(monitor: Monitor, impaired: set[Machine]) -> bool:
    return bool(impaired) or monitor.cluster.network.is_lossy()


def await_ready(monitor: Monitor, machine: Machine, impaired: set[Machine]) -> bool:
    """Wait for a voter's /readyz. Return False if a fault keeps it from becoming ready."""
    began, reason = time.monotonic(), ""

    def is_decided() -> bool:
        nonlocal reason
        earlier, reason = reason, machine.why_not_ready()
        if reason != earlier:
            monitor.log(f"/readyz of {machine}: {reason or 'ready'}")
        if not reason or time.monotonic() < began + READY_SECONDS:
            return not reason
        # With ReplaceAfter, the standby may have taken its place.
        return _is_disturbed(monitor, impaired) or machine not in monitor.members().voters

    monitor.wait(f"/readyz of {machine}", is_decided)
    return not reason


def rolling_restart(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Restart each voter as soon as the last is ready, as Kubernetes does."""
    for machine in monitor.members().voters:
        if machine in impaired:
            continue
        _shut_down(monitor, machine)
        if not _is_disturbed(monitor, impaired):
            monitor.progress(2)     # the others were ready, so they must serve without this one
        machine.start()
        if not await_ready(monitor, machine, impaired):
            monitor.log(f"the rolling restart ends at {machine}")
            return


def _check_restore(snapshot_id: str) -> None:
    """Restore the saved snapshot, and check that the database is intact and has all its records."""
    # The file of a later epoch has no Encrypt line for plaintext, but a restore needs one.
    text = Path(CONF).read_text()
    settings = "Id = 1" if "\nEncrypt" in text else "Id = 1\nEncrypt = no"
    Path("restored.conf").write_text(re.sub(r"(?m)^Id = 0x.*", settings, text))
    shutil.rmtree("restored.db", ignore_errors=True)
    restored = json.loads(output_of("snapshot", "restore", "snapshot", "-c", "restored.conf",
                                    "--db", "restored.db", "--unconfirmed", "--json"))
    done = subprocess.run([PROGRAMS / "pbftd", "--dump-head", "--check", "--db", "restored.db"],
                          capture_output=True, text=True, errors="replace", check=False)
    if done.returncode:
        raise Failure(f"the restored database is damaged: {done.stderr.strip()}")
    again = json.loads(output_of("snapshot", "save", "./restored.db", "again", "--stopped",
                                 "--json"))
    if restored["id"] != snapshot_id or any(again[field] != restored[field]
                                            for field in ("records", "bytes", "service")):
        raise Failure(f"snapshot {restored} was restored as {again}")


def save(monitor: Monitor, machine: Machine, path: str) -> None:
    status, text = monitor.run_pbftctl("snapshot", "save", _name(machine), path, "--db",
                                       str(machine.db), "--timeout", "100")
    if status:
        raise Failure(f"the snapshot of {machine} has failed: {text}")


def snapshot(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> None:
    """Save a voter's snapshot, compare its digest with the captured CHECKPOINTs, and restore it."""
    voters = [m for m in monitor.members().voters if m not in impaired and not m.byzantine]
    if not voters:
        return
    machine = rng.choice(voters)
    status, text = monitor.run_pbftctl("snapshot", "save", _name(machine), "snapshot", "--db",
                                       str(machine.db), "--json", "--timeout", "100")
    if status and machine not in monitor.members().voters:
        return      # the voter was replaced during the save
    if status:
        raise Failure(f"the snapshot of {machine} has failed: {text}")
    saved = json.loads(text)
    monitor.log(f"{machine} is saved at batch {saved['batch']}")
    monitor.progress(2)
    if monitor.digests.contradicts(saved["batch"], saved["digest"]):
        raise Failure(f"the snapshot of {machine} is not the checkpoint {saved['batch']}")
    # "snapshot verify" asks the cluster to confirm the snapshot's digest. Replicas that skipped the
    # checkpoint cannot confirm it, but must not diverge over the query.
    status, text = monitor.pbftctl("snapshot", "verify", "snapshot", timeout="600min")
    monitor.log(text if status else "the cluster confirms it")
    if status and "does not confirm" not in text:
        raise Failure(text)
    _check_restore(saved["id"])
    status, text = monitor.run_pbftctl("compact", _name(machine), "--db", str(machine.db),
                                       "--timeout", "30")
    monitor.log(f"compact: {text}")
