# SPDX-License-Identifier: GPL-2.0
"""The action "transfer": lists and lagging watches of several megabytes, beside their writer.

The writer is alone with its keys and never times out, so its results are their whole history.
"""
import random
import time
from collections.abc import Iterator
from typing import Optional

import pbft

from .clients import Client, RegisteredClient
from .cluster import ADMIN_CLIENT
from .coordination import Coordination
from .monitor import Monitor
from .plan import Plan
from .revisions import Revisions
from .tenant import FOREVER
from .workloads import Workload

PREFIX, END = b"transfer/", b"transfer0"
BYTES, BYTES_IN_VM = 5_000_000, 1_000_000


def connect(number: int) -> RegisteredClient:
    return RegisteredClient(number, ADMIN_CLIENT + 4, logged=False, timeout=FOREVER)


class Writer(Workload):
    """Writes @size bytes as fast as it can, and then keeps changing and deleting keys."""

    def __init__(self, plan: Plan, size: int) -> None:
        client = connect(ADMIN_CLIENT + 30)
        super().__init__("transfer-writer", client, plan)
        self.pbft, self.missing = client.pbft, size
        self.log = Revisions()
        self._state: dict[bytes, pbft.Record] = {}

    def pause(self) -> float:
        return 0 if self.missing > 0 else super().pause()

    def _value(self) -> Optional[bytes]:
        """A sparse page omits values above 128 bytes, and the largest ones need several replies."""
        sizes = -1, 0, 128, 129, self.rng.randrange(1000), self.rng.randrange(16000), 130000
        size = self.rng.choices(sizes, (5, 2, 5, 5, 40, 42, 0.3))[0]
        return None if size < 0 else self.rng.randbytes(size)

    def step(self) -> None:
        numbers = self.rng.sample(range(3000), 30 if self.missing > 0 else 2)
        writes = {PREFIX + b"%04d" % number: self._value() for number in numbers}
        revision = self.pbft.txn([], [pbft.Delete(key) if value is None else pbft.Put(key, value)
                                      for key, value in writes.items()]).revision
        events = []
        for key, value in writes.items():
            old, new = self._state.pop(key, None), None
            if value is not None:
                self._state[key] = new = pbft.Record(
                    key, value, old.create_revision if old else revision, revision,
                    old.version + 1 if old else 1, 0)
            if old or new:
                events.append((pbft.Event(key, revision, new, old), time.monotonic_ns()))
        self.log.events += events
        self.missing -= sum(len(value or b"") for value in writes.values())

    def verify(self) -> None:
        """The readers check the history."""


class Reader(Workload):
    """Performs one long read, and counts each of its steps as an answer."""

    def __init__(self, name: str, client: Client, plan: Plan, writer: Writer) -> None:
        super().__init__(name, client, plan)
        self.history = writer.log
        # A watch reads these events. The writer adds all those of a revision at once.
        self.wanted = [event for event, _ in list(self.history.events)]
        self.first, self.last = self.wanted[0].revision, self.wanted[-1].revision

    def steps(self) -> Iterator[None]:
        raise NotImplementedError

    def run(self) -> None:
        try:
            for _ in self.steps():
                self.answered += 1
        except Exception as error:      # Monitor.check() reports it in the main thread
            self.failure = error


class List(Reader):
    def __init__(self, plan: Plan, writer: Writer) -> None:
        self._client = connect(ADMIN_CLIENT + 31)
        super().__init__("transfer-list", self._client, plan, writer)

    def steps(self) -> Iterator[None]:
        self._invoked = time.monotonic_ns()
        with self._client.pbft as client:
            self._result = client.range(PREFIX, END)
        yield

    def verify(self) -> None:
        self.history.check_list(self._result.revision, self._result.records, self._invoked)


class Watch(Reader):
    def __init__(self, plan: Plan, writer: Writer) -> None:
        self._client = connect(ADMIN_CLIENT + 32)
        super().__init__("transfer-watch", self._client, plan, writer)
        self._events: list[pbft.Event] = []

    def steps(self) -> Iterator[None]:
        with self._client.pbft as client:
            for event in client.watch(PREFIX, END, start=self.first, previous=True):
                if event.revision > self.last:
                    return
                self._events.append(event)
                yield

    def verify(self) -> None:
        self.history.check_watch(self.first, self.last, self._events)


def transfer(monitor: Monitor, rng: random.Random, impaired: object) -> None:
    plan, in_vm = monitor.cluster.plan, any(m.in_kernel for m in monitor.cluster.machines)
    compactor = next(w for w in monitor.workloads if isinstance(w, Coordination))
    compactor.keep_history(True)
    writer = Writer(plan, BYTES_IN_VM if in_vm else BYTES)
    monitor.workloads.append(writer)
    writer.start()
    monitor.wait_while_answered("the keys of a transfer", writer, lambda: writer.missing <= 0)

    readers: list[Reader] = [List(plan, writer), Watch(plan, writer)]
    if not in_vm:
        from . import etcd_transfer     # the VM has no gRPC
        readers += [etcd_transfer.Pages(plan, writer), etcd_transfer.Watches(plan, writer)]
    monitor.log(f"{len(readers)} clients read {len(writer.log.events)} events, or their keys")
    monitor.workloads += readers
    for reader in readers:
        reader.start()
    for reader in readers:
        monitor.wait_while_answered(reader.name, reader, lambda: not reader.is_alive())
    writer.stopping.set()
    monitor.wait("the last write of a transfer", lambda: not writer.is_alive())
    monitor.check()
    monitor.log("the transfers have ended")
    for reader in readers:
        reader.verify()
    for workload in writer, *readers:
        monitor.workloads.remove(workload)
    compactor.keep_history(False)
    writer.pbft.close()
