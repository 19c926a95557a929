# SPDX-License-Identifier: GPL-2.0
"""The action "damage": a voter's disk changes random bits, and a record that a client may use."""
import random
import re
import subprocess

import pbft

from .clients import operator
from .common import HELPERS, Failure
from .machine import Machine
from .maintenance import await_ready
from .monitor import Monitor

KEY = b"damaged"
LENGTH_OFFSET = -4      # where an event has the length of its key, relative to the key
MET_IN_USE = rb"a read has met damage|the database is damaged"
LAGS = 0.3              # the share of the episodes in which the victim must install a state
USES = 0.6              # and of those in which a client uses the damaged record


def _flip_bits(monitor: Monitor, victim: Machine, rng: random.Random) -> None:
    done = subprocess.run([HELPERS / "flip-bits", victim.db, str(rng.getrandbits(31))],
                          capture_output=True, text=True, check=True)
    monitor.log(f"the disk of {victim} changes:\n{done.stdout.strip()}")


def _is_intact(victim: Machine) -> bool:
    return not subprocess.run([HELPERS / "flip-bits", victim.db], capture_output=True,
                              check=False).returncode


def _interrupt_catch_up(monitor: Monitor, victim: Machine, rng: random.Random) -> None:
    """Let the stopped victim fall behind, and flip more bits at some point of its catch-up."""
    monitor.leave_behind(victim)
    victim.start()
    monitor.sleep(rng.uniform(0, 1))
    victim.kill()
    _flip_bits(monitor, victim, rng)


def _use(victim: Machine, value: bytes, rng: random.Random) -> None:
    with operator() as client:
        if rng.random() < 0.5 and client.get(KEY) != value:
            raise Failure(f"a client has read the damaged record of {victim}")
        # A write reads the old record only if it has to return it.
        client.txn(success=[pbft.Put(KEY, b"", previous=True) if rng.random() < 0.5
                            else pbft.Delete(KEY, previous=True)])


def damage(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> bool:
    """A damaged replica may send any result and any digest, so it is the Byzantine one.

    Whatever the bits, its daemon must keep running, and repair the database without erasing it.

    Return False if no operation met the damage, for example because the scrub was faster.
    """
    voters = monitor.members().voters
    victim = rng.choice([m for m in voters if m.byzantine] or voters)
    value, file = rng.randbytes(20), victim.db / "data.mdb"

    def is_repaired() -> bool:
        if not _is_intact(victim):
            return False
        status, _ = monitor.run_pbftctl("snapshot", "save",
                                        victim.name if victim.in_kernel else f"./{victim.db}",
                                        "repaired", "--db", str(victim.db), "--timeout", "100")
        return not status

    with operator() as client:
        client.put(KEY, value)
    monitor.settle()
    monitor.wait(f"{victim} to store the record", lambda: KEY + value in file.read_bytes(), 0.5)
    victim.kill()
    victim.byzantine = True
    with file.open("r+b") as disk:
        for copy in re.finditer(re.escape(KEY + value), disk.read()):
            disk.seek(copy.start() + LENGTH_OFFSET)
            disk.write(bytes([len(KEY) + 2]))
    monitor.log(f"a record of {victim} is damaged")
    _flip_bits(monitor, victim, rng)
    logged = victim.log.stat().st_size
    # With --check the daemon would refuse to start, as it should.
    victim.options = [option for option in victim.options if option != "--check"]
    if rng.random() < LAGS:
        _interrupt_catch_up(monitor, victim, rng)
    victim.start()
    await_ready(monitor, victim, impaired)
    # The first damage that a batch meets has all of it repaired, so give the purge and the scrub
    # their chance too.
    if rng.random() < USES:
        _use(victim, value, rng)
    monitor.settle()
    monitor.wait(f"{victim} to repair its database", is_repaired, 0.5)
    monitor.settle()
    log = victim.log.read_bytes()[logged:]
    if b"starting with an empty database" in log:
        raise Failure(f"a few damaged bits have cost {victim} its whole database")
    met = bool(re.search(MET_IN_USE, log))
    monitor.log(f"{'an' if met else 'no'} operation has met the damage")
    return met
