# SPDX-License-Identifier: GPL-2.0
"""The workloads of a client with a role: long keys, forbidden requests and large deletions."""
import contextlib
import itertools
import threading
from collections.abc import Callable, Iterable

import pbft

from .clients import RegisteredClient
from .cluster import TENANT_CLIENT
from .common import Failure
from .plan import Plan
from .workloads import Workload, new_token

RULES = "allow tenant write zone/ allow tenant read txn/".split()
SHARES = "2", "5", "25", "100"
LONG, BULK = b"zone/long/", b"zone/bulk/"
BULK_KEYS = 133 * 128   # more than a request deletes at once
# No operation times out, so the outcome of each is known. The monitor notices a stall.
FOREVER = 10**5


def connect() -> RegisteredClient:
    return RegisteredClient(TENANT_CLIENT, TENANT_CLIENT, logged=False, timeout=FOREVER)


def expect(what: str, got: object, wanted: object) -> None:
    if got != wanted:
        raise Failure(f"{what} gave {got!r:.200} for {wanted!r:.200}")


class Tenant(Workload):
    """Compares its long keys with a model, and tries to reach the other workloads' keys."""

    def __init__(self, client: RegisteredClient, plan: Plan) -> None:
        super().__init__("tenant", client, plan)
        self._pbft = client.pbft
        self._model: dict[bytes, bytes] = {}
        sizes = [500, 501, *(self.rng.randint(502, 1100) for _ in range(2)), 4096]
        self._keys = [LONG.ljust(size - 1, b"k") + self.rng.choice((b"a", b"k", b"z"))
                      for size in sizes]

    def step(self) -> None:
        key, dice = self.rng.choice(self._keys), self.rng.random()
        if dice < 0.3:
            self._model[key] = new_token().encode()
            self._pbft.put(key, self._model[key])
        elif dice < 0.45:
            expect("a deletion", self._pbft.delete(key), bool(self._model.pop(key, None)))
        elif dice < 0.6:
            expect("a get", self._pbft.get(key), self._model.get(key))
        elif dice < 0.7:
            self.verify()
        else:
            self._trespass()

    def _trespass(self) -> None:
        c = self._pbft
        attempts: dict[str, Callable[[], object]] = {
            "get": lambda: c.get("probe"),
            "put": lambda: c.put("txn/0", "foreign"),
            "range": lambda: c.range("txn/", "zone0"),
            "delete": lambda: c.delete("", prefix=True),
            "compact": lambda: c.compact(1),
            "txn": lambda: c.txn([], [pbft.Put(LONG, "refused"),
                                      pbft.Txn([], [], [pbft.Delete("txn/1")])])}
        name = self.rng.choice(list(attempts))
        try:
            outcome = repr(attempts[name]())
        except pbft.Refused as error:
            outcome = str(error)
        if "permission denied" not in outcome:
            raise Failure(f"a forbidden {name} gave {outcome:.200}")

    def verify(self) -> None:
        expect("a range", [(r.key, r.value) for r in self._pbft.range(LONG, prefix=True)],
               sorted(self._model.items()))


class LargeDeletion(Workload):
    """Creates many keys before an episode, and deletes them at once during it."""

    def __init__(self, client: RegisteredClient, plan: Plan) -> None:
        super().__init__("large-deletion", client, plan)
        self.filling = threading.Event()        # the test sets it, and waits until it is clear
        self._pbft = client.pbft
        self._keys = [BULK + b"%05d" % n for n in range(BULK_KEYS)]
        self._count = self._lease = 0
        self._watch: Iterable[pbft.Event] = ()

    def step(self) -> None:
        if self.filling.is_set():
            self._fill()
            self.filling.clear()
        elif self._count == BULK_KEYS and self.rng.random() < 0.5:
            self._delete()
        self._check_count()

    def _check_count(self) -> None:
        # Under faults, another workload may compact the history between two pages.
        with contextlib.suppress(pbft.Compacted):
            expect("a count", self._pbft.range(BULK, prefix=True, limit=1).count, self._count)

    def _fill(self) -> None:
        self._lease = self._pbft.grant(FOREVER) if self.rng.random() < 0.5 else 0
        for first in range(0, BULK_KEYS, 128):
            self._pbft.txn([], [pbft.Put(key, "", self._lease)
                                for key in self._keys[first:first + 128]])
            self.answered += 1
        self._count = BULK_KEYS
        self._watch = self._pbft.watch(BULK, prefix=True)

    def _delete(self) -> None:
        if self._lease:
            self._pbft.revoke(self._lease)
        else:
            self._pbft.delete(BULK, prefix=True)
        # The event of the last key has probably not been written yet.
        self._pbft.put(self._keys[-1], "again")
        expect("a new key's version", [r.version for r in self._pbft.range(self._keys[-1])], [1])
        self._count = 1

    def verify(self) -> None:
        if self._count == BULK_KEYS:
            self._delete()
        self._check_count()
        with contextlib.suppress(pbft.Compacted):
            events = []
            for event in itertools.islice(self._watch, BULK_KEYS + 1):
                events.append(event)
                if len(events) % 128 == 0:      # as many keys as a transaction of _fill() has
                    self.answered += 1
            *deletions, put = events
            expect("the watch", sorted((e.key, e.type, e.revision) for e in deletions),
                   [(key, "delete", deletions[0].revision) for key in self._keys])
            expect("the watch", put.value, b"again")
