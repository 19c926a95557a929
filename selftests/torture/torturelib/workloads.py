# SPDX-License-Identifier: GPL-2.0
"""What the clients do while the faults last. Each workload is a thread with one client."""
import itertools
import random
import threading
import time
from collections.abc import Iterator
from typing import Optional

from .checkers import History, Ledger
from .clients import Client, OpenClient, RedisClient, Refused, RegisteredClient, Unknown
from .cluster import ADMIN_CLIENT
from .common import Failure
from .plan import Plan

PAUSE = 0.05            # seconds between operations, on average
_tokens = itertools.count()


def new_token() -> str:
    """Return a value that no other put has. inject.c recognizes its prefix and length."""
    return f"value-{next(_tokens):010}"


class Workload(threading.Thread):
    def __init__(self, name: str, client: Client, plan: Plan) -> None:
        super().__init__(name=name, daemon=True)
        self.client = client
        self.rng: random.Random = plan.random(name)
        self.may_be_full = "full-store" in plan
        self.answered = 0
        self.refused = 0
        self.goal = 0
        self.suspended = False      # the test holds it up, so no answers are expected
        self.interval = PAUSE
        self.last_error = ""
        self.failure: Optional[Exception] = None
        self.stopping = threading.Event()

    def step(self) -> None:
        """Perform one operation."""
        raise NotImplementedError

    def verify(self) -> None:
        """Read everything back, after the last step."""
        raise NotImplementedError

    def pause(self) -> float:
        """Return the seconds to wait before the next operation.

        Once the client has as many answers as the monitor waits for, it slows down to save CPU.
        """
        return self.rng.uniform(0, 2 * self.interval) * (1 if self.answered < self.goal else 4)

    def read(self, key: str) -> Optional[bytes]:
        """Read a key, however long that takes."""
        while True:
            try:
                value = self.client.get(key)
            except Unknown as error:
                self.last_error = str(error)
                time.sleep(PAUSE)
            else:
                self.answered += 1
                return value

    def run(self) -> None:
        try:
            while not self.stopping.wait(self.pause()):
                self._try_step()
            self.verify()
        except Exception as error:      # Monitor.check() reports it in the main thread
            self.failure = error

    def _try_step(self) -> None:
        try:
            self.step()
        except Unknown as error:
            self.last_error = str(error)
            return
        except Refused as error:
            if not self.may_be_full:
                raise Failure(f"the store has room, but refused an operation: {error}") from None
            self.refused += 1
        self.answered += 1


class Registers(Workload):
    """Writes and reads a few keys that other clients use, too, and records the history."""

    def __init__(self, name: str, client: Client, plan: Plan, history: History,
                 prefix: str) -> None:
        super().__init__(name, client, plan)
        self._history = history
        self._keys = [f"{prefix}-{i}" for i in range(2)]

    def step(self) -> None:
        key, invoked = self.rng.choice(self._keys), time.monotonic_ns()
        if self.rng.random() < 0.5:
            self._history.get(key, self.client.get(key), invoked)
            return
        value = new_token()
        try:
            self.client.put(key, value.encode())
        except Unknown:
            self._history.put(key, value, invoked, answered=False)
            raise
        self._history.put(key, value, invoked, answered=True)

    def verify(self) -> None:
        for key in self._keys:
            invoked = time.monotonic_ns()
            self._history.get(key, self.read(key), invoked)


class Records(Workload):
    """Writes each key once. In a full store it deletes a record after some refusals, so that the
    store stays at its limit and results keep depending on that limit."""

    def __init__(self, name: str, client: Client, plan: Plan) -> None:
        super().__init__(name, client, plan)
        self._ledger = Ledger()
        self._keys: Iterator[str] = (f"record-{i}" for i in itertools.count())
        self._full = False

    def continue_from(self, earlier: "Records") -> None:
        self._ledger, self._keys = earlier._ledger, earlier._keys

    def pause(self) -> float:
        return 0 if self.may_be_full and not self.refused else super().pause()

    def step(self) -> None:
        stored = self._ledger.stored()
        if stored and self.rng.random() < (0.3 if self._full else 0.05):
            self._delete_record(self.rng.choice(stored))
            return
        size = 50000 if self.may_be_full else self.rng.choice((50, 50, 5000))
        key, value = next(self._keys), self.rng.randbytes(self.rng.randint(size // 2, size))
        self._ledger.expect(key, value, None)
        try:
            self.client.put(key, value)
        except Refused:
            self._ledger.expect(key, None)
            self._full = True
            raise
        self._ledger.expect(key, value)
        self._full = False

    def _delete_record(self, key: str) -> None:
        self._full = False
        self._ledger.may_be_deleted(key)
        if not self.client.delete(key):
            raise Failure(f"{key} was acknowledged, but a delete did not find it")
        self._ledger.expect(key, None)

    def verify(self) -> None:
        self._ledger.check(self.read)


def create(plan: Plan, history: History) -> list[Workload]:
    def registered(number: int) -> Client:
        # With the feature shared-key, these clients use the same key as pbftctl, and some of them
        # are on other machines.
        key = ADMIN_CLIENT + (0 if "shared-key" in plan else number)
        if "redis" in plan:
            return RedisClient(ADMIN_CLIENT + number, key)
        # Use logged puts, which are acknowledged before they execute, only with the service kv. For
        # other services pbftd cannot guarantee space in so small a store.
        logged = number > 1 and "kv" in plan and plan.random(f"logged {number}").random() < 0.5
        return RegisteredClient(ADMIN_CLIENT + number, key, logged,
                                remote=number > 1 and "shared-key" in plan)

    workloads: list[Workload] = [
        Registers(f"registers-{i}", registered(i), plan, history, "key") for i in (1, 2)]
    workloads.append(Records("records", registered(3), plan))
    if "open-clients" in plan:
        workloads += [Registers(f"open-{i}", OpenClient(f"open-{i}"), plan, history, "open")
                      for i in (1, 2)]
    return workloads
