# SPDX-License-Identifier: GPL-2.0
"""The workload for the service mvcc: transactions and leases, and a watch that sees them all."""
import itertools
import threading
import time
from typing import Optional

import pbft

from .clients import Refused, RegisteredClient, Unknown
from .cluster import ADMIN_CLIENT
from .plan import Plan
from .revisions import Revisions, Transaction
from .workloads import Workload, new_token

PREFIX = b"txn/"
KEYS = [PREFIX + b"%d" % i for i in range(4)]
TTL = 2


class Watcher(threading.Thread):
    """A thread that records all events of a watch. The workloads share it and its client."""

    def __init__(self, client: RegisteredClient) -> None:
        super().__init__(name="watcher", daemon=True)
        self.client = client
        self.log = Revisions()
        self.reached = 0
        self.keeps = 0      # if not 0, the workloads compact no later revision
        self.failure: Optional[Exception] = None
        self.complete = threading.Event()       # the log has all events, and is checked
        self.workloads, self.finished = 0, itertools.count(1)

    def run(self) -> None:
        try:
            while not self.reached:
                try:
                    watch = self.client.pbft.watch(PREFIX, prefix=True, start=1, previous=True)
                    self.reached = 1
                except pbft.Timeout:
                    pass
            for event in watch:
                self.log.events.append((event, time.monotonic_ns()))
                self.reached = event.revision
        except Exception as error:      # Coordination.step() raises it again
            self.failure = error


class Coordination(Workload):
    def __init__(self, name: str, watcher: Watcher, plan: Plan) -> None:
        super().__init__(name, watcher.client, plan)
        self._watcher, self._pbft = watcher, watcher.client.pbft
        self._seen: dict[bytes, int] = {}
        self._lease = 0
        watcher.workloads += 1

    def keep_history(self, keep: bool) -> None:
        """Make all these workloads stop or resume the compaction of new revisions."""
        self._watcher.keeps = max(self._watcher.reached, 1) if keep else 0

    def step(self) -> None:
        if self._watcher.failure:
            raise self._watcher.failure
        dice = self.rng.random()
        try:
            if dice < 0.15:
                self._grant_or_renew(grant=dice < 0.05 or not self._lease)
            elif dice < 0.17:
                self._pbft.compact(self._watcher.keeps or max(self._watcher.reached, 1))
            else:
                self._transact()
        except pbft.Timeout as error:
            raise Unknown(error) from None
        except (pbft.LeaseNotFound, pbft.Compacted):
            self._lease = 0
        except pbft.Refused as error:
            raise Refused(error) from None

    def _grant_or_renew(self, grant: bool) -> None:
        sent = time.monotonic_ns()
        if grant:
            self._lease = self._pbft.grant(TTL)
        else:
            self._pbft.renew(self._lease)
        self._watcher.log.lasts_until[self._lease] = sent + TTL * 10**9

    def _transact(self) -> None:
        guard, first, second = self.rng.choice(KEYS), *self.rng.sample(KEYS, 2)
        # Sometimes use a value so large that the client must upload and fetch it in pieces.
        value = new_token().encode() * (5000 if self.rng.random() < 0.02 else 1)
        t = Transaction(guard, self._seen.get(guard, 0),
                        {first: value, second: self.rng.choice((None, new_token().encode()))},
                        time.monotonic_ns(), lease=self._lease * (self.rng.random() < 0.4))
        self._watcher.log.transactions.append(t)
        t.result = self.execute(t)
        t.returned = time.monotonic_ns()
        self._seen = {record.key: record.mod_revision for record in t.result.results[-1]}

    def execute(self, t: Transaction) -> pbft.Result:
        request = t.request(PREFIX)
        return self._pbft.txn(request.compare, request.success, request.failure)

    def _is_settled(self) -> bool:
        """Have all leases expired, and does the watch have the keys that the store has?"""
        try:
            if self._pbft.leases():
                return False
            stored = self._pbft.range(PREFIX, prefix=True).records
        except pbft.Timeout:
            return False
        watched = {event.key: event.record for event, _ in list(self._watcher.log.events)}
        return stored == [watched[key] for key in sorted(watched) if watched[key]]

    def verify(self) -> None:
        if next(self._watcher.finished) < self._watcher.workloads:
            return
        while not self._is_settled():
            if self._watcher.failure:
                raise self._watcher.failure
            time.sleep(0.1)
        self._watcher.log.check()
        self._watcher.complete.set()


def start_watcher() -> Watcher:
    watcher = Watcher(RegisteredClient(ADMIN_CLIENT + 4, ADMIN_CLIENT + 4, logged=False))
    watcher.start()
    return watcher
