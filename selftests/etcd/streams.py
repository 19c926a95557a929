# SPDX-License-Identifier: GPL-2.0
"""streams.py GATEWAY CASE...: many watches and renewals on one stream.

All requests of a stream are sent in one write, so the gateway finds them together however busy the
machine is. COUNT is their number, by default 1000. The keys begin with /registry/. The directory
app has the files of a client that may do everything.
"""
import os
import random
import struct
import sys
import time
from collections.abc import Iterable, Iterator
from typing import Any

import h2.events
import pbft
from cases import PROGRESS_REQUEST, WAIT_MAX, Server, equal, pb, run
from raw import Raw, framed

COUNT = int(os.environ.get("COUNT", "1000"))
REPORTS, REPORT_BYTES = 5, 1000     # for each agent
TTL = 3600

client = pbft.Client("app/cluster.conf", key="app/client.key", timeout=WAIT_MAX)


def exchange(method: str, requests: Iterable[bytes], response: Any) -> Iterator[Any]:
    """Send all requests on one stream, and yield its responses."""
    raw, data, received = Raw(), b"".join(map(framed, requests)), b""
    with raw.socket:
        stream = raw.call(method, b"", end=False)
        for at in range(0, len(data), 16384):
            raw.h2.send_data(stream, data[at:at + 16384])
        while True:
            event = raw.next(h2.events.DataReceived)
            raw.h2.acknowledge_received_data(event.flow_controlled_length, stream)
            received += event.data
            while len(received) >= 5 and len(received) >= (
                    end := 5 + struct.unpack_from(">I", received, 1)[0]):
                yield response.FromString(received[5:end])
                received = received[end:]


def watch(requests: Iterable[bytes]) -> Iterator[Any]:
    return exchange("Watch/Watch", requests, pb.WatchResponse)


def create(watch_id: int, **fields: Any) -> bytes:
    """The stubs of python3-etcd3 lack field 7, the id, but keep fields that they do not know."""
    request = pb.WatchCreateRequest(**fields)
    request.MergeFromString(bytes([7 << 3, watch_id & 127 | 128, watch_id >> 7]))
    return bytes(pb.WatchRequest(create_request=request).SerializeToString())


def config(agent: int) -> bytes:
    return b"/registry/config/%04d" % agent


def configs() -> list[pbft.Record]:
    return client.range("/registry/config/", prefix=True).records


def agents() -> None:
    """each agent's key is written among the reports of others, and again after all of them"""
    order = random.Random(1).sample(range(COUNT), COUNT)
    for first in range(0, COUNT, 10):
        client.txn([], [*(pbft.Put(config(agent), "old") for agent in order[first:first + 10]),
                        *(pbft.Put(f"/registry/report/{n}", bytes(REPORT_BYTES))
                          for n in range(10 * REPORTS))])
    for first in range(0, COUNT, 100):
        client.txn([], [pbft.Put(config(agent), b"new %d" % agent)
                        for agent in order[first:first + 100]])


def resume() -> None:
    """watches that resume together are announced in order, and then get their own event"""
    records = configs()
    equal(len(records), COUNT)
    responses = watch(create(0, key=r.key, start_revision=r.create_revision + 1) for r in records)
    created, waiting = 0, dict(enumerate(records))
    while waiting:
        response = next(responses)
        assert not response.canceled, response
        if response.created:
            equal((response.watch_id, len(response.events)), (created, 0))
            created += 1
            continue
        assert response.watch_id < created, "an event precedes the creation of its watch"
        record = waiting.pop(response.watch_id)
        equal([(e.kv.key, e.kv.value, e.kv.mod_revision) for e in response.events],
              [(record.key, record.value, record.mod_revision)])


class Mixture:
    """Random requests for one stream, and the responses that they must get."""

    def __init__(self, rng: random.Random, records: list[pbft.Record], compacted: int) -> None:
        self.requests: list[bytes] = []
        # The responses that keep their order: created, canceled, id, and a part of the reason.
        self.ordered: list[tuple[bool, bool, int, str]] = []
        self.waiting: dict[int, pbft.Record] = {}      # for their one event
        self.doomed: set[int] = set()                  # they begin before the compaction
        self.before_progress: list[int] = []           # how many responses precede each request
        live: list[int] = []
        for i, record in enumerate(records, 1):
            self._add(create(i, key=record.key, start_revision=max(
                record.create_revision + 1, compacted)), True, False, i)
            self.waiting[i] = record
            live.append(i)
            other, dice = COUNT + i, rng.randrange(50)
            if dice == 0:
                self._refuse(create(other, key=b"/service/secret"), "permission denied")
            elif dice == 1:
                self._refuse(create(other, key=b"/registry/b", range_end=b"/registry/a"), "empty")
            elif dice == 2:
                self._refuse(create(i, key=record.key), "duplicate")
            elif dice == 3:
                self._add(create(other, key=record.key, start_revision=1), True, False, other)
                self.doomed.add(other)
            elif dice == 4:
                victim = live.pop(rng.choice((-1, rng.randrange(len(live)))))
                self._add(self._cancel(victim), False, True, victim)
            elif dice == 5:
                self.requests.append(self._cancel(other))       # etcd does not answer this
            elif dice == 6:
                self.ask_for_progress()
        self.ask_for_progress()

    @staticmethod
    def _cancel(watch_id: int) -> bytes:
        return bytes(pb.WatchRequest(cancel_request={"watch_id": watch_id}).SerializeToString())

    def _add(self, request: bytes, created: bool, canceled: bool, watch_id: int,
             reason: str = "") -> None:
        self.requests.append(request)
        self.ordered.append((created, canceled, watch_id, reason))

    def _refuse(self, request: bytes, reason: str) -> None:
        self._add(request, True, True, -1, reason)

    def ask_for_progress(self) -> None:
        self.requests.append(PROGRESS_REQUEST)
        self.before_progress.append(len(self.ordered))


def mixture() -> None:
    """responses keep their order among refusals, denials, compactions, cancels and progress"""
    seed = int(os.environ.get("SEED", time.time_ns() % 1000000))
    print(f"SEED={seed}")
    records = configs()
    compacted = sorted(record.create_revision for record in records)[COUNT // 10]
    client.compact(compacted)
    m, revision = Mixture(random.Random(seed), records, compacted), client.revision()
    responses, answered, progressed = watch(m.requests), 0, 0
    live: set[int] = set()
    while answered < len(m.ordered) or m.waiting or m.doomed or progressed < len(m.ordered):
        r = next(responses)
        if r.events:
            assert r.watch_id in live, f"an event outside the life of its watch: {r}"
            record = m.waiting.pop(r.watch_id)
            equal([(e.kv.key, e.kv.value) for e in r.events], [(record.key, record.value)])
        elif r.compact_revision:
            equal((r.canceled, r.compact_revision), (True, compacted))
            live.remove(r.watch_id)
            m.doomed.remove(r.watch_id)
        elif r.created or r.canceled:
            *wanted, reason = m.ordered[answered]
            equal([r.created, r.canceled, r.watch_id], wanted)
            assert reason in r.cancel_reason, r
            answered += 1
            if not r.canceled:
                live.add(r.watch_id)
            elif not r.created:
                live.remove(r.watch_id)
                m.waiting.pop(r.watch_id, None)
        else:
            # One response may serve several requests. It vouches for all watches that exist.
            equal((r.watch_id, r.header.revision, live & set(m.waiting)), (-1, revision, set()))
            assert answered >= m.before_progress.pop(0), "progress overtakes a response"
            progressed = answered


def grant() -> None:
    """leases are granted together"""
    server = Server(sys.argv[1])
    calls = [server.lease.LeaseGrant.future(pb.LeaseGrantRequest(TTL=TTL + n), WAIT_MAX)
             for n in range(COUNT)]
    leases = [call.result() for call in calls]
    equal([lease.TTL for lease in leases], [TTL + n for n in range(COUNT)])
    equal(len({lease.ID for lease in leases}), COUNT)
    client.put("leases", " ".join(str(lease.ID) for lease in leases))


def renew() -> None:
    """each renewal on a stream gets the TTL of its own lease, or 0 if there is none"""
    wanted = {int(lease): TTL + n for n, lease in enumerate((client.get("leases") or b"").split())}
    equal(len(wanted), COUNT)
    wanted.update(dict.fromkeys(range(1, COUNT // 20), 0))
    order = random.Random(1).sample(sorted(wanted), len(wanted))
    requests = (pb.LeaseKeepAliveRequest(ID=lease).SerializeToString() for lease in order)
    responses = exchange("Lease/LeaseKeepAlive", requests, pb.LeaseKeepAliveResponse)
    equal({r.ID: r.TTL for _, r in zip(order, responses)}, wanted)


run(*(globals()[name] for name in sys.argv[2:]))
