# SPDX-License-Identifier: GPL-2.0
"""Checks transactions, a watch and leases of the service mvcc against each other.

Revisions give the order of all operations, so no search is needed. The events of the watch are
replayed on a model, and every answered transaction must agree with the model at its revision.
"""
import bisect
import itertools
from dataclasses import dataclass, field, replace
from typing import Optional, Union

import pbft

from .common import Failure

State = dict[bytes, pbft.Record]


@dataclass
class Transaction:
    """A transaction that applies `writes` if the key `guard` has the mod_revision `expected`.

    It then reads all keys, whether or not the comparison held.
    """
    guard: bytes
    expected: int
    writes: dict[bytes, Optional[bytes]]        # None deletes the key
    invoked: int
    returned: int = 0
    result: Optional[pbft.Result] = None        # None: no answer came, but it may have executed
    lease: int = 0

    def request(self, prefix: bytes) -> pbft.Txn:
        read = pbft.Get(prefix, prefix=True)
        writes: list[Union[pbft.Delete, pbft.Put]] = [
            pbft.Delete(key) if value is None else pbft.Put(key, value, self.lease)
            for key, value in self.writes.items()]
        return pbft.Txn([pbft.mod_revision(self.guard) == self.expected], [*writes, read], [read])

    def holds(self, state: State) -> bool:
        return self.expected == (state[self.guard].mod_revision if self.guard in state else 0)

    def changes(self, state: State) -> list[tuple[bytes, Optional[bytes]]]:
        return [(key, value) for key, value in self.writes.items()
                if value is not None or key in state]


@dataclass
class Revisions:
    """The history of a run. Each transaction puts a unique value, which identifies its events."""
    transactions: list[Transaction] = field(default_factory=list)
    events: list[tuple[pbft.Event, int]] = field(default_factory=list)      # with arrival time
    # For each lease id, the earliest time at which the lease may expire.
    lasts_until: dict[int, int] = field(default_factory=dict)

    def check(self) -> None:
        by_value = {value: t for t in self.transactions for value in t.writes.values() if value}
        revisions, states = [0], list[State]([{}])
        executed: dict[int, int] = {}
        for revision, group in itertools.groupby(self.events, lambda pair: pair[0].revision):
            events, arrived = zip(*group)
            if revision <= revisions[-1]:
                raise Failure(f"the watch got revision {revision} after {revisions[-1]}")
            cause = next((by_value.get(e.value) for e in events if e.value), None)
            if cause and executed.setdefault(id(cause), revision) == revision:
                self._check_transaction(cause, events, states[-1])
            else:
                self._check_expiry(events, arrived[0], states[-1])
            revisions.append(revision)
            states.append(self._replay(events, states[-1]))
        for t in self.transactions:
            if t.result is None:
                continue
            state = states[bisect.bisect_right(revisions, t.result.revision) - 1]
            if t.result.succeeded:
                right = executed.get(id(t)) == t.result.revision
            else:
                right = id(t) not in executed and not t.holds(state)
            if not right or t.result.results[-1].records != [state[key] for key in sorted(state)]:
                raise Failure(f"a transaction disagrees with the watch at {t.result.revision}: {t}")
        self._check_real_time()

    @staticmethod
    def _check_transaction(t: Transaction, events: tuple[pbft.Event, ...], state: State) -> None:
        if not t.holds(state) or [(e.key, e.value) for e in events] != t.changes(state):
            raise Failure(f"revision {events[0].revision} is not the effect of {t}")

    def _check_expiry(self, events: tuple[pbft.Event, ...], arrived: int, state: State) -> None:
        """Check that these events delete exactly the keys of one lease, and not too early.

        An event arrives after it has happened, so an arrival before the lease's earliest expiry
        proves a fault.
        """
        lease = state[events[0].key].lease if events[0].key in state else 0
        attached = sorted(key for key in state if state[key].lease == lease)
        if not lease or [(e.key, e.value) for e in events] != [(key, None) for key in attached]:
            raise Failure(f"revision {events[0].revision} has no cause: {events}")
        if arrived < self.lasts_until[lease]:
            raise Failure(f"lease {lease:x} expired {(self.lasts_until[lease] - arrived) // 10**6} "
                          "ms early")

    @staticmethod
    def _replay(events: tuple[pbft.Event, ...], before: State) -> State:
        state = dict(before)
        for event in events:
            old, new = state.pop(event.key, None), event.record
            if event.previous != old or new and (new.version, new.create_revision) != (
                    (old.version + 1, old.create_revision) if old else (1, event.revision)):
                raise Failure(f"an event does not follow the previous one of its key: {event}")
            if new:
                state[event.key] = new
        return state

    def _check_real_time(self) -> None:
        answered = [(t, t.result) for t in self.transactions if t.result is not None]
        for (a, first), (b, second) in itertools.permutations(answered, 2):
            if a.returned < b.invoked and first.revision + second.succeeded > second.revision:
                raise Failure(f"revision {second.revision} was returned after {first.revision}")

    # The following compare what other clients have seen with the events, which must be complete.

    def check_list(self, revision: int, records: list[pbft.Record], invoked: int) -> None:
        state = {e.key: e.record for e, _ in self.events if e.revision <= revision}
        if records != [state[key] for key in sorted(state) if state[key]]:
            raise Failure(f"a list disagrees with the watch at revision {revision}")
        if any(e.revision > revision and arrived < invoked for e, arrived in self.events):
            raise Failure(f"a list has the stale revision {revision}")

    def check_watch(self, start: int, reached: int, events: list[pbft.Event]) -> None:
        """Revision `start` may be the compacted one, for which etcd has no previous versions."""
        wanted = [e for e, _ in self.events if start <= e.revision <= reached]
        for got, e in itertools.zip_longest(events, wanted):
            if got != e and not (e and e.revision == start and got == replace(e, previous=None)):
                raise Failure(f"a watch from revision {start} has {got!r:.200} for {e!r:.200}")
