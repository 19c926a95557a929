# SPDX-License-Identifier: GPL-2.0
"""The readers of the action "transfer" that use the gateway. They continue when it restarts."""
import time
from collections.abc import Iterator
from typing import Any

import pbft

from .clients import TIMEOUT, Unknown
from .common import Failure
from .etcd_gateway import EtcdClient, event_of, grpc, pb, record_of, translate_for_stream
from .plan import Plan
from .revisions import Revisions
from .transfer import END, PREFIX, Reader, Writer

WATCHED_KEYS = 100


class Pages(Reader):
    def __init__(self, plan: Plan, writer: Writer) -> None:
        self._etcd = EtcdClient()
        super().__init__("transfer-etcd-pages", self._etcd, plan, writer)
        self._request = pb.RangeRequest(key=PREFIX, range_end=END,
                                        limit=self.rng.choice((150, 400)))
        self._records: list[pbft.Record] = []

    def steps(self) -> Iterator[None]:
        self._invoked, request, more = time.monotonic_ns(), self._request, True
        while more:
            try:
                page = self._etcd.call("Range", request)
            except Unknown as error:
                self.last_error = str(error)
                continue
            self._records += map(record_of, page.kvs)
            request.key, more = page.kvs[-1].key + b"\0", page.more
            request.revision = request.revision or page.header.revision
            yield

    def verify(self) -> None:
        self.history.check_list(self._request.revision, self._records, self._invoked)


class Watched:
    """A watch that is complete when it has the events of @history."""

    def __init__(self, key: bytes, end: bytes, start: int, history: list[pbft.Event]) -> None:
        self.key, self.end, self.start = key, end, start
        self.history = Revisions(events=[(e, 0) for e in history if end or e.key == key])
        self.last = self.history.events[-1][0].revision
        self.events: list[pbft.Event] = []

    def resumes_at(self) -> int:
        return self.events[-1].revision + 1 if self.events else self.start

    def request(self) -> Any:
        return pb.WatchRequest(create_request=pb.WatchCreateRequest(
            key=self.key, range_end=self.end, start_revision=self.resumes_at(), prev_kv=True))


class Watches(Reader):
    """One stream has a watch of all keys, and watches of single keys from random revisions on."""

    def __init__(self, plan: Plan, writer: Writer) -> None:
        self._etcd = EtcdClient()
        super().__init__("transfer-etcd-watches", self._etcd, plan, writer)
        self._all = [Watched(PREFIX, END, self.first, self.wanted)]
        self._all += [Watched(e.key, b"", self.rng.randint(self.first, e.revision), self.wanted)
                      for e in self.rng.sample(self.wanted, WATCHED_KEYS)]

    def _incomplete(self) -> list[Watched]:
        return [watch for watch in self._all if watch.resumes_at() <= watch.last]

    def steps(self) -> Iterator[None]:
        while watches := self._incomplete():
            responses = self._etcd.watch.Watch(iter([watch.request() for watch in watches]),
                                               TIMEOUT, wait_for_ready=True)
            try:
                while self._incomplete():
                    response = next(responses)
                    if response.canceled:
                        raise Failure(f"a watch is canceled: {response}")
                    if response.events:
                        watches[response.watch_id].events += map(event_of, response.events)
                        yield
            except grpc.RpcError as error:
                if not isinstance(problem := translate_for_stream(error), Unknown):
                    raise problem from None
                self.last_error = str(problem)
            responses.cancel()

    def verify(self) -> None:
        for watch in self._all:
            watch.history.check_watch(watch.start, watch.last,
                                      [e for e in watch.events if e.revision <= self.last])
