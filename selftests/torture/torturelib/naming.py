# SPDX-License-Identifier: GPL-2.0
"""Collects the replicas that clients or peers have named as faulty. A correct one must not be."""
import re
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import pbft

from .cluster import Members
from .common import Failure
from .machine import Machine

WARNING = re.compile(r"replica \d+ \((\S+)\) contradicted the other replicas")
IDENTITY = re.compile(r'^pbft_replica_info{.*\bepoch="(\d+)",replica="(\d+)"', re.M)
EVIDENCE = re.compile(r'^pbft_peer_evidence_total{peer="(\d+)",kind="(\w+)"} [1-9]', re.M)
LOGS = "etcd.log", "redis-*.log", "jobs.log"

_lock = threading.Lock()
_open: set["Client"] = set()
_named: dict[str, str] = {}             # the first witness against each address


def note(standings: Iterable[pbft.Standing]) -> None:
    for standing in standings:
        if standing.wrong:
            _named.setdefault(standing.machine, f"a Python client, {standing}")


class Client(pbft.Client):
    """A client whose findings count, whenever it is closed."""

    def __init__(self, *files: str, **options: Any) -> None:
        super().__init__(*files, **options)
        with _lock:
            _open.add(self)

    def close(self) -> None:
        with _lock:
            if self in _open:
                _open.remove(self)
                note(self.standings())
        super().close()


class Naming:
    def __init__(self) -> None:
        self._faulty: set[str] = set()  # the addresses of all that have ever been Byzantine
        with _lock:
            _open.clear()
            _named.clear()

    def observe(self, machines: Iterable[Machine]) -> None:
        self._faulty.update(machine.address for machine in machines if machine.byzantine)

    def named(self) -> dict[str, str]:
        """Return the addresses that have been named so far, each with a witness."""
        with _lock:
            for client in _open:
                note(client.standings())
        for log in (path for pattern in LOGS for path in Path().glob(pattern)):
            for found in WARNING.finditer(log.read_text(errors="replace")):
                _named.setdefault(found[1], log.name)
        return dict(_named)

    def _named_by_peers(self, members: Members) -> Iterator[tuple[str, str]]:
        """Yield the addresses against which a correct voter has evidence, each with the witness."""
        for number, voter in enumerate(members.voters):
            page = "" if voter.address in self._faulty else voter.metrics()
            # In another epoch the ids may stand for other machines.
            if IDENTITY.findall(page) == [(str(members.epoch), str(number))]:
                for peer, kind in EVIDENCE.findall(page):
                    yield members.voters[int(peer)].address, f"its peer {voter}, for a {kind}"

    def check(self, members: Members) -> None:
        for address, witness in (*self.named().items(), *self._named_by_peers(members)):
            if address not in self._faulty:
                raise Failure(f"the correct replica at {address} is named by {witness}")
