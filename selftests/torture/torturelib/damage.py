# SPDX-License-Identifier: GPL-2.0
"""The action "damage": a voter's disk changes a record, which a client then uses."""
import random
import re

import pbft

from .clients import operator
from .common import Failure
from .machine import Machine
from .maintenance import await_ready
from .monitor import Monitor

KEY = b"damaged"
LENGTH_OFFSET = -4      # where an event has the length of its key, relative to the key
MET_IN_USE = rb"a read has met damage|a record of the service mvcc is malformed"


def damage(monitor: Monitor, rng: random.Random, impaired: set[Machine]) -> bool:
    """A replica that finds damage sends a wrong digest on purpose, so it counts as faulty.

    Return False if no operation met the damage, for example because the scrub was faster.
    """
    voters = monitor.members().voters
    victim = rng.choice([m for m in voters if m.byzantine] or voters)
    value, file = rng.randbytes(20), victim.db / "data.mdb"

    def is_repaired() -> bool:
        status, _ = monitor.run_pbftctl("snapshot", "save",
                                        victim.name if victim.in_kernel else f"./{victim.db}",
                                        "repaired", "--db", str(victim.db), "--timeout", "100")
        return not status

    with operator() as client:
        client.put(KEY, value)
    monitor.settle()
    monitor.wait(f"{victim} to store the record", lambda: KEY + value in file.read_bytes(), 0.5)
    victim.kill()
    was_byzantine, victim.byzantine = victim.byzantine, True
    with file.open("r+b") as disk:
        for copy in re.finditer(re.escape(KEY + value), disk.read()):
            disk.seek(copy.start() + LENGTH_OFFSET)
            disk.write(bytes([len(KEY) + 2]))
    monitor.log(f"a record of {victim} is damaged")
    logged = victim.log.stat().st_size
    # With --check the daemon would refuse to start, as it should.
    victim.options = [option for option in victim.options if option != "--check"]
    victim.start()
    await_ready(monitor, victim, impaired)
    with operator() as client:
        if rng.random() < 0.5 and client.get(KEY) != value:
            raise Failure(f"a client has read the damaged record of {victim}")
        # A write reads the old record only if it has to return it.
        client.txn(success=[pbft.Put(KEY, b"", previous=True) if rng.random() < 0.5
                            else pbft.Delete(KEY, previous=True)])
    monitor.settle()
    monitor.wait(f"{victim} to repair its database", is_repaired, 0.5)
    victim.byzantine = was_byzantine
    monitor.settle()
    met = bool(re.search(MET_IN_USE, victim.log.read_bytes()[logged:]))
    monitor.log(f"{'an' if met else 'no'} operation has met the damage")
    return met
