# SPDX-License-Identifier: GPL-2.0
"""The workloads of the etcd gateway. They use the keys of the others, and share their checkers."""
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import pbft

from .checkers import History
from .clients import TIMEOUT
from .common import Failure
from .coordination import PREFIX, Coordination, Watcher
from .etcd_gateway import EtcdClient, Gateway, event_of, grpc, pb, record_of, translate_for_stream
from .plan import Plan
from .revisions import Transaction
from .workloads import Registers, Workload

END = b"txn0"
# These keys follow those of the transactions, and make a list of both large.
BALLAST = {f"txn0{i:02}": bytes([i]) * 15000 for i in range(20)}
LIST = pb.RangeRequest(key=PREFIX, range_end=b"txn1")


class Transactions(Coordination):
    def __init__(self, watcher: Watcher, plan: Plan, etcd: EtcdClient) -> None:
        super().__init__("etcd-transactions", watcher, plan)
        self._etcd = etcd

    def execute(self, t: Transaction) -> pbft.Result:
        read = {"request_range": {"key": PREFIX, "range_end": END}}
        writes = [{"request_put": {"key": key, "value": value, "lease": t.lease}} if value else
                  {"request_delete_range": {"key": key}} for key, value in t.writes.items()]
        guard = pb.Compare(key=t.guard, target=pb.Compare.MOD, mod_revision=t.expected)
        reply = self._etcd.call(
            "Txn", pb.TxnRequest(compare=[guard], success=[*writes, read], failure=[read]))
        records = list(map(record_of, reply.responses[-1].response_range.kvs))
        return pbft.Result(reply.header.revision, succeeded=reply.succeeded,
                           results=[pbft.Result(reply.header.revision, records)])


class Lists(Workload):
    """Lists a large range. Other clients vanish in the middle of that, and the gateway restarts."""

    def __init__(self, watcher: Watcher, plan: Plan, etcd: EtcdClient,
                 log: Callable[[str], None]) -> None:
        super().__init__("etcd-lists", etcd, plan)
        self._watcher, self._etcd, self._log, self._gateway = watcher, etcd, log, Gateway()
        self._missing = [] if self.may_be_full else list(BALLAST)
        self._lists: list[tuple[int, list[pbft.Record], int]] = []
        # Under heavy loss, so many fragments rarely arrive. verify() demands an answer.
        self.suspended = True

    def pause(self) -> float:
        return self.rng.uniform(0, 2)

    def step(self) -> None:
        self._gateway.check()
        while self._missing:
            self._etcd.put(self._missing[-1], BALLAST[self._missing[-1]])
            self._missing.pop()
        invoked, reply = time.monotonic_ns(), self._etcd.call("Range", LIST)
        ballast = {kv.key.decode(): kv.value for kv in reply.kvs if kv.key >= END}
        if ballast != ({} if self.may_be_full else BALLAST):
            raise Failure(f"a large list has wrong values, or the wrong keys {list(ballast)}")
        self._lists.append((reply.header.revision,
                            [record_of(kv) for kv in reply.kvs if kv.key < END], invoked))
        if self.rng.random() < 0.3:
            self._vanish()
        if self.rng.random() < 0.2 or len(self._lists) == 2:
            how = self.rng.choice((signal.SIGTERM, signal.SIGKILL))
            self._log(f"pbft-etcd is restarted by {how.name}")
            self._gateway.restart(how)

    def _vanish(self) -> None:
        client = EtcdClient()
        calls = [client.kv.Range.future(LIST) for _ in range(6)]
        time.sleep(self.rng.uniform(0, 0.03))
        client.channel.close()
        for call in calls:
            call.cancel()

    def verify(self) -> None:
        answered = self.answered
        while self.answered == answered:
            self._try_step()
        self._watcher.complete.wait()
        for seen in self._lists:
            self._watcher.log.check_list(*seen)


@dataclass
class Stream:
    """What one watch has received. Its responses claim that this is all up to `reached`."""
    start: int
    reached: int
    events: list[pbft.Event] = field(default_factory=list)


class SlowWatch(Workload):
    """Reads a watch with pauses, and resumes it after errors and after dropping it."""

    def __init__(self, name: str, watcher: Watcher, plan: Plan, etcd: EtcdClient) -> None:
        super().__init__(name, etcd, plan)
        self._watcher, self._etcd = watcher, etcd
        self._streams = [Stream(1, 0)]
        self._responses: Any = None

    def _open(self, start: int) -> None:
        if self._responses:
            self._responses.cancel()
        create = pb.WatchCreateRequest(key=PREFIX, range_end=END, start_revision=start,
                                       prev_kv=True, progress_notify=True)
        self._responses = self._etcd.watch.Watch(iter([pb.WatchRequest(create_request=create)]),
                                                 TIMEOUT, wait_for_ready=True)
        self._streams.append(Stream(start, start - 1))

    def step(self) -> None:
        if not self._responses or self.rng.random() < 0.05:
            self._open(self._streams[-1].reached + 1)
        stream = self._streams[-1]
        try:
            response = next(self._responses)
        except grpc.RpcError as error:
            self._responses = None
            raise translate_for_stream(error) from None
        if response.compact_revision > stream.reached + 1:
            self._open(response.compact_revision)
        elif response.canceled:
            raise Failure(f"a watch after revision {stream.reached} is canceled: {response}")
        elif not response.created:
            stream.reached = response.header.revision
            stream.events += map(event_of, response.events)

    def verify(self) -> None:
        self._watcher.complete.wait()
        while self._streams[-1].reached < self._watcher.reached:
            self._try_step()
        for stream in self._streams:
            self._watcher.log.check_watch(stream.start, stream.reached, stream.events)


def create(plan: Plan, history: History, watcher: Watcher,
           log: Callable[[str], None]) -> list[Workload]:
    """All but one watch share a connection, on which they must not block each other."""
    etcd = EtcdClient()
    return [Lists(watcher, plan, etcd, log), Transactions(watcher, plan, etcd),
            Registers("etcd-registers", etcd, plan, history, "key"),
            SlowWatch("etcd-watch-1", watcher, plan, etcd),
            SlowWatch("etcd-watch-2", watcher, plan, EtcdClient())]
