# SPDX-License-Identifier: GPL-2.0
"""The part of differential.py that draws calls of Lock and Election.

A waiting call is canceled before its lease ends, because etcd may then still report a win. No call
is repeated with the same value, because only pbft-etcd writes the key again for it.
"""
import collections
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from cases import WAIT_MAX, Server, equal, pb, until
from contenders import GrpcCall, JsonCall, candidates, observe

UNKNOWN_LEASE = 999
UNKNOWN_CODE = 2


@dataclass
class Contender:
    method: str
    lease: int
    key: bytes
    calls: list[Any]    # one for each server, while it waits
    revision: int = 0


def same(results: Sequence[Any], revision: bool = True) -> Any:
    """Compare the servers' responses or errors, and return one."""
    for result in results:
        if not isinstance(result, tuple):
            kept = result.header.revision if revision else 0
            result.ClearField("header")
            result.header.revision = kept
    equal(*results)
    return results[0]


class Election:
    """One name on both servers. Each step waits until both have done all that follows from it."""

    def __init__(self, servers: Sequence[Server], rand: random.Random, name: bytes) -> None:
        self.servers, self.rand, self.name = servers, rand, name
        self.queue: list[Contender] = []
        self.former: list[Contender] = []
        self.observers = [observe(server, name) for server in servers]
        self.counts: collections.Counter[str] = collections.Counter()

    def start(self, method: str, **fields: Any) -> list[Any]:
        kind = self.rand.choice([GrpcCall, JsonCall])
        return [kind(server, method, **fields) for server in self.servers]

    def both(self, method: str, **fields: Any) -> Any:
        # Waiting calls read after a deletion, but write nothing, so the revisions are equal.
        return same([call.result() for call in self.start(method, **fields)])

    def leader_key(self, contender: Contender) -> dict[str, Any]:
        return {"name": self.name, "key": contender.key, "rev": contender.revision,
                "lease": contender.lease}

    def await_keys(self) -> None:
        keys = [contender.key for contender in self.queue]
        for server in self.servers:
            try:
                until(lambda: [kv.key for kv in candidates(server, self.name)] == keys)
            except AssertionError:
                print(f"{server.endpoint} has {candidates(server, self.name)}, not {keys}")
                raise
        equal(*(candidates(server, self.name) for server in self.servers))

    def observe_leader(self) -> None:
        leader = candidates(self.servers[0], self.name)[0]
        for stream in self.observers:
            equal(next(stream).kv.SerializeToString(), leader.SerializeToString())
        self.counts["observed"] += 1

    def crown(self, at_once: bool) -> None:
        """After a wait, etcd's Campaign has the revision of its put, and ours a later one."""
        first = self.queue[0]
        same([call.result() for call in first.calls], at_once or first.method == "Lock")
        first.calls = []
        self.observe_leader()

    def contend(self) -> None:
        lease = self.rand.randrange(1000, 2**63)
        for server in self.servers:
            server.lease.LeaseGrant(pb.LeaseGrantRequest(ID=lease, TTL=9000), WAIT_MAX)
        method = self.rand.choice(["Lock", "Campaign"])
        value = {"value": self.rand.randbytes(4)} if method == "Campaign" else {}
        calls = self.start(method, name=self.name, lease=lease, **value)
        self.queue.append(Contender(method, lease, b"%s/%x" % (self.name, lease), calls))
        self.await_keys()
        self.queue[-1].revision = candidates(self.servers[0], self.name)[-1].create_revision
        if len(self.queue) == 1:
            self.crown(True)

    def cancel(self) -> None:
        contender = self.queue.pop(self.rand.randrange(1, len(self.queue)))
        # etcd withdraws a key only once it has seen the result of its put. Order a request behind.
        for server in self.servers:
            server.kv.DeleteRange(pb.DeleteRangeRequest(key=b"none"), WAIT_MAX)
        for call in contender.calls:
            call.cancel()
        self.former.append(contender)
        self.await_keys()

    def release(self) -> None:
        first = self.queue.pop(0)
        way = self.rand.randrange(3)
        if way == 0:
            self.both("Unlock", key=first.key)
        elif way == 1:
            self.both("Resign", leader=self.leader_key(first))
        else:
            same([server.lease.LeaseRevoke(pb.LeaseRevokeRequest(ID=first.lease), WAIT_MAX)
                  for server in self.servers])
        self.former.append(first)
        self.await_keys()
        if self.queue:
            self.crown(False)

    def proclaim(self) -> None:
        contender = self.rand.choice([self.queue[0], self.rand.choice(self.queue)])
        self.both("Proclaim", leader=self.leader_key(contender), value=self.rand.randbytes(4))
        if contender is self.queue[0]:
            self.observe_leader()

    def campaign_again(self) -> None:
        value = self.rand.randbytes(8)
        calls = self.start("Campaign", name=self.name, lease=self.queue[0].lease, value=value)
        same([call.result() for call in calls], False)
        self.observe_leader()

    def leader(self) -> None:
        self.both("Leader", name=self.name)

    def as_former(self) -> None:
        leader = self.leader_key(self.rand.choice(self.former))
        self.both(self.rand.choice(["Proclaim", "Resign"]), leader=leader)

    def mistake(self) -> None:
        mistakes: list[tuple[str, dict[str, Any]]] = [
            ("Lock", {"name": self.name, "lease": UNKNOWN_LEASE}),
            ("Campaign", {"name": self.name, "lease": UNKNOWN_LEASE}),
            ("Unlock", {"key": b"none"}), ("Unlock", {}), ("Proclaim", {}), ("Resign", {})]
        method, fields = self.rand.choice(mistakes)
        results = [call.result() for call in self.start(method, **fields)]
        # These services of etcd turn the code of any error of the store into UNKNOWN.
        if isinstance(results[0], tuple) and results[0][1].startswith("etcdserver: "):
            results = [(UNKNOWN_CODE, text) for _, text in results]
        same(results)

    def step(self) -> None:
        waiting = len(self.queue)
        weights: dict[Callable[[], None], int] = {
            self.contend: 8 * (waiting < 6), self.cancel: 4 * (waiting > 1),
            self.release: 5 * (waiting > 0), self.proclaim: 3 * (waiting > 0),
            self.campaign_again: int(waiting > 0), self.leader: 2,
            self.as_former: int(bool(self.former)), self.mistake: 1,
        }
        action, = self.rand.choices(list(weights), list(weights.values()))
        action()
        self.counts[action.__name__] += 1

    def close(self) -> None:
        while len(self.queue) > 1:
            self.cancel()
        for stream in self.observers:
            stream.cancel()
