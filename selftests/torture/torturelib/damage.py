# SPDX-License-Identifier: GPL-2.0
"""The action "damage": a voter's disk changes a record, which a client then uses."""
import random
import re

from .clients import RegisteredClient
from .cluster import ADMIN_CLIENT
from .common import Failure
from .monitor import Monitor

KEY = b"damaged"
LENGTH_OFFSET = -4      # where an event has the length of its key, relative to the key


def damage(monitor: Monitor, rng: random.Random, impaired: object) -> None:
    """A replica that finds damage sends a wrong digest on purpose, so it counts as faulty."""
    voters = monitor.members().voters
    victim = rng.choice([m for m in voters if m.byzantine] or voters)
    value, file = rng.randbytes(20), victim.db / "data.mdb"

    def is_repaired() -> bool:
        status, _ = monitor.run_pbftctl("snapshot", "save",
                                        victim.name if victim.in_kernel else f"./{victim.db}",
                                        "repaired", "--db", str(victim.db), "--timeout", "100")
        return not status

    with RegisteredClient(ADMIN_CLIENT, ADMIN_CLIENT, logged=False, timeout=600).pbft as client:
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
    victim.start()
    monitor.settle()
    with RegisteredClient(ADMIN_CLIENT, ADMIN_CLIENT, logged=False, timeout=600).pbft as client:
        if rng.random() < 0.5 and client.get(KEY) != value:
            raise Failure(f"a client has read the damaged record of {victim}")
        if rng.random() < 0.5:
            client.put(KEY, b"")
        else:
            client.delete(KEY)
    monitor.settle()
    monitor.wait(f"{victim} to repair its database", is_repaired, 0.5)
    victim.byzantine = was_byzantine
    monitor.settle()
