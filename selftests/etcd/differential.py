# SPDX-License-Identifier: GPL-2.0
"""differential.py GATEWAY ETCD SEED COUNT: send the same random requests to two empty stores.

Whole responses and errors must be equal, in gRPC and in JSON, except for what normalise() removes.
Some requests are not compared, because etcd's answer is wrong; the comments give the reasons.
"""
import http.client
import json
import random
import sys
from typing import Any

import grpc
from cases import WAIT_MAX, Server, Watch, equal, pb, run
from google.protobuf import json_format  # type: ignore
from random_elections import Election

KEYS = [b"\0", b"a", b"a\0", b"a\xff", b"ab", b"b", b"b/1", b"b/2", b"c" * 400, b"\xff"]
JSON_PATHS = {"Range": "kv/range", "Put": "kv/put", "DeleteRange": "kv/deleterange",
              "Txn": "kv/txn", "Compact": "kv/compaction", "LeaseGrant": "lease/grant",
              "LeaseRevoke": "lease/revoke"}
LEASES = [7, 8, 2**63 - 1]
servers = Server(sys.argv[1]), Server(sys.argv[2])
rand = random.Random(int(sys.argv[3]))
revision = 1
compacted = 0


def chance(p: float) -> bool:
    return rand.random() < p


def key() -> bytes:
    return b"" if chance(0.003) else rand.choice(KEYS)


def span() -> dict[str, bytes]:
    return {"key": key(), "range_end": rand.choice([b"", b"", b"\0", rand.choice(KEYS)])}


def value() -> bytes:
    if chance(0.02):
        return rand.randbytes(rand.choice([56 * 1024 + rand.randint(-2, 2), 150000]))
    return rand.choice([b"", b"\0", b"x", b"y", b"\xff" * 100])


def some_revision() -> int:
    return max(1, revision + 2 - int(rand.expovariate(0.1)))


def range_request() -> Any:
    request = pb.RangeRequest(**span(), keys_only=chance(0.2), count_only=chance(0.1),
                              serializable=chance(0.1), limit=rand.choice([0, 0, -1, 1, 2, 5]),
                              revision=some_revision() if chance(0.3) else 0)
    if chance(0.4):
        # Always set a sort order with a sort target, because without one etcd applies the limit
        # before it sorts. The order of ties is unspecified, but with at most 12 keys Go's sort is
        # stable, like ours.
        request.sort_order, request.sort_target = rand.randint(1, 2), rand.randint(0, 4)
    for bound in "min_mod", "max_mod", "min_create", "max_create":
        if chance(0.07):
            setattr(request, bound + "_revision", some_revision())
    return request


def put_request() -> Any:
    keep = chance(0.05)
    return pb.PutRequest(key=key(), value=b"" if keep and chance(0.9) else value(),
                         lease=rand.choice(LEASES) if chance(0.1) else 0, prev_kv=chance(0.4),
                         ignore_value=keep, ignore_lease=chance(0.04))


def delete_request() -> Any:
    return pb.DeleteRangeRequest(**(span() if chance(0.3) else {"key": key()}), prev_kv=chance(0.5))


def compare() -> Any:
    operands = [("version", rand.randint(0, 3)), ("create_revision", some_revision()),
                ("mod_revision", some_revision()), ("value", value()),
                ("lease", rand.choice([0, *LEASES]))]
    target = rand.randrange(5)
    operand = rand.choice(operands) if chance(0.05) else operands[target]
    return pb.Compare(**span(), result=rand.randrange(4), target=target, **dict([operand]))


def txn_request(depth: int = 0) -> Any:
    def operation() -> Any:
        if depth < 2 and chance(0.15):
            return pb.RequestOp(request_txn=txn_request(depth + 1))
        return rand.choice([pb.RequestOp(request_range=range_request()),
                            pb.RequestOp(request_put=put_request()),
                            pb.RequestOp(request_delete_range=delete_request())])

    return pb.TxnRequest(compare=[compare() for _ in range(rand.randint(0, 2))],
                         success=[operation() for _ in range(rand.randint(0, 3))],
                         failure=[operation() for _ in range(rand.randint(0, 2))])


def normalise(response: Any) -> Any:
    for name in "cluster_id", "member_id", "raft_term":
        response.header.ClearField(name)
    if isinstance(response, pb.LeaseTimeToLiveResponse):
        response.TTL = min(response.TTL, 1)
        response.keys.sort()
    return response


def ask_json(server: Server, name: str, request: Any, camel_case: bool) -> Any:
    body = json_format.MessageToJson(request, preserving_proto_field_name=not camel_case)
    connection = http.client.HTTPConnection(server.endpoint, timeout=WAIT_MAX)
    connection.request("POST", "/v3/" + JSON_PATHS[name], body)
    response = connection.getresponse()
    reply = json.load(response)
    connection.close()
    if response.status != 200:
        # etcd 3.4 has the status 412 where 3.5 has 400. Debian's 3.5 lacks the field "error".
        if server is servers[1]:
            response.status = 400 if response.status == 412 else response.status
            reply.setdefault("error", reply["message"])
        return (response.status, reply["code"], reply["error"]), reply["message"]
    reply["header"] = reply["header"]["revision"]
    return reply


def ask(server: Server, name: str, request: Any, dice: float) -> Any:
    if name in JSON_PATHS and dice < 0.2:
        return ask_json(server, name, request, dice < 0.1)
    method = getattr(server.lease if name.startswith("Lease") else server.kv, name)
    try:
        if name == "LeaseKeepAlive":
            return normalise(next(method(iter([request]), WAIT_MAX)))
        return normalise(method(request, WAIT_MAX))
    except grpc.RpcError as error:
        return error.code(), error.details()


def hides_overlap(txn: Any, nested: bool = False) -> bool:
    """Return whether the transaction has a deletion that is nested or has no upper bound. etcd can
    miss that a put overlaps such a deletion, and so accepts what pbft-etcd refuses.
    """
    return any(hides_overlap(op.request_txn, True) or op.HasField("request_delete_range") and
               (nested or op.request_delete_range.range_end == b"\0")
               for op in [*txn.success, *txn.failure])


def both(name: str, request: Any) -> Any:
    global revision
    dice = rand.random()
    ours = ask(servers[0], name, request, dice)
    if isinstance(ours, tuple) and "duplicate key" in ours[1] and hides_overlap(request):
        return ours
    theirs = ask(servers[1], name, request, dice)
    assert ours == theirs, f"{name} {request!s:.1200}\nours: {ours!s:.700}\netcd: {theirs!s:.700}"
    if not isinstance(ours, tuple):
        revision = int(ours["header"]) if isinstance(ours, dict) else ours.header.revision
    return ours


def step() -> bool:
    lease = rand.choice(LEASES)
    kinds: list[tuple[int, str, Any]] = [
        (25, "Range", range_request), (25, "Put", put_request), (5, "DeleteRange", delete_request),
        (35, "Txn", txn_request),
        (4, "LeaseGrant", lambda: pb.LeaseGrantRequest(ID=lease, TTL=rand.choice([9000, 10**10]))),
        (1, "LeaseRevoke", lambda: pb.LeaseRevokeRequest(ID=lease)),
        (1, "LeaseKeepAlive", lambda: pb.LeaseKeepAliveRequest(ID=lease)),
        (2, "LeaseTimeToLive", lambda: pb.LeaseTimeToLiveRequest(ID=lease, keys=chance(0.7))),
    ]
    _, name, request = rand.choices(kinds, [kind[0] for kind in kinds])[0]
    return not isinstance(both(name, request()), tuple)


def watch_both(**fields: Any) -> list[Watch]:
    watches = [Watch(server) for server in servers]
    equal(*(normalise(watch.create(**fields)) for watch in watches))
    return watches


def open_watches() -> list[Watch]:
    """Open the same random watch on both servers. Its range always includes the key b"z", whose
    events mark the end of a round of requests.
    """
    # Start above the compacted revision, because etcd loses the deletions and previous versions of
    # that revision itself.
    start = rand.choice([0, max(some_revision(), compacted + 1)])
    return watch_both(key=rand.choice([b"", b"a", b"b/2"]), prev_kv=chance(0.5),
                      range_end=rand.choice([b"\0", b"\xff"]), start_revision=start,
                      filters=rand.choice([[], [], [0], [1]]))


def compare_events(watches: list[Watch]) -> int:
    def read(watch: Watch) -> list[Any]:
        events = []
        for event in watch.events(revision):
            if event.kv.mod_revision >= revision - 1:
                break
            events.append(event)
        watch.close()
        return events

    ours, theirs = map(read, watches)
    for pair in zip(ours, theirs):
        equal(*pair)
    equal(len(ours), len(theirs))
    return len(ours)


def requests() -> None:
    """random requests and watches give the same responses as etcd"""
    global compacted
    succeeded = events = 0
    for _ in range(int(sys.argv[4]) // 100):
        watches = [open_watches() for _ in range(3)]
        succeeded += sum(step() for _ in range(100))
        both("Put", pb.PutRequest(key=b"z"))
        both("DeleteRange", pb.DeleteRangeRequest(key=b"z"))
        events += sum(map(compare_events, watches))
        target = some_revision()
        if not isinstance(both("Compact", pb.CompactionRequest(revision=target)), tuple):
            compacted = target
    print(f"{succeeded} requests succeeded, the others failed alike; {events} events")
    assert succeeded > int(sys.argv[4]) // 2 and events


def refused_watches() -> None:
    """compacted, canceled and empty watches give the same responses as etcd"""
    watches = watch_both(key=b"a", start_revision=1)
    equal(*((r.canceled, r.compact_revision) for r in map(Watch.next, watches)))
    watches += watch_both(key=b"b", range_end=b"a") + watch_both(key=b"a")
    for watch in watches[-2:]:
        watch.send(cancel_request=pb.WatchCancelRequest(watch_id=0))
    equal(*(normalise(watch.next()) for watch in watches[-2:]))
    for watch in watches:
        watch.close()


def elections() -> None:
    """random calls of Lock and Election, with cancellations, give the same responses as etcd"""
    both_names = [Election(servers, rand, name) for name in (b"job", b"jobs")]
    for _ in range(int(sys.argv[4]) // 10):
        rand.choice(both_names).step()
    for election in both_names:
        election.close()
    counts = both_names[0].counts + both_names[1].counts
    print(", ".join(f"{count} {name}" for name, count in sorted(counts.items())))
    assert counts["cancel"] and counts["observed"]


run(requests, refused_watches, elections)
