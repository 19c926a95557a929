# SPDX-License-Identifier: GPL-2.0
"""The costs of pbft-etcd, whose endpoint is the argument. JSON and gRPC share their handlers."""
import base64
import contextlib
import http.client
import json
import re
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import LOCAL, READ, WAIT_MAX, WRITE, Need, Row, Table, source, writes
from store import (KEYS, LEADER, LEASE_KEYS, LEASE_STATUS, LEASES, PART, READ_VALUE, RECORD,
                   RECORDS, SIZE, TTL, WRITE_VALUE, Store, client, records)

BYTES = "key", "range_end", "value", "name"


def encoded(item: Any, name: str = "") -> Any:
    if isinstance(item, dict):
        return {field: encoded(value, field) for field, value in item.items()}
    if isinstance(item, list):
        return [encoded(value) for value in item]
    return base64.b64encode(item.encode()).decode() if name in BYTES else item


@contextlib.contextmanager
def request(path: str, fields: Any = None) -> Iterator[http.client.HTTPResponse]:
    with contextlib.closing(http.client.HTTPConnection(sys.argv[1], timeout=WAIT_MAX)) as link:
        if fields is None:
            link.request("GET", path)
        else:
            link.request("POST", "/v3/" + path, json.dumps(encoded(fields)))
        with link.getresponse() as response:
            yield response


def page(path: str) -> bool:
    with request(path) as response:
        return response.status == 200


def call(path: str, **fields: Any) -> Any:
    """Return the response, or the first one of a stream."""
    with request(path, fields) as response:
        line = response.readline()
        assert response.status == 200, line
        return json.loads(line)


def refused(path: str) -> bool:
    with request(path, {}) as response:
        return b"not enabled" in response.read()


def under(prefix: str) -> dict[str, str]:
    return {"key": prefix, "range_end": prefix[:-1] + "0"}


def found(prefix: str, **fields: Any) -> int:
    return len(call("kv/range", **under(prefix), **fields).get("kvs", []))


def watched(count: int, **fields: Any) -> bool:
    with request("watch", {"create_request": fields}) as response:
        while count > 0:
            count -= len(json.loads(response.readline())["result"].get("events", []))
    return count == 0


def puts(prefix: str, count: int) -> list[Any]:
    return [{"request_put": {"key": key, "value": value}} for key, value in records(prefix, count)]


def take_turns(name: str, leases: list[int]) -> bool:
    """Let a waiter for each lease queue for the lock, and then take and release it."""
    def turn(lease: int) -> Any:
        call("lock/lock", name=name, lease=lease)
        return call("lock/unlock", key=f"{name}/{lease:x}")

    call("lock/lock", name=name, lease=leases[0])
    with ThreadPoolExecutor(len(leases)) as pool:
        with client.watch(name + "/", prefix=True) as arrivals:
            turns = pool.map(turn, leases[1:])
            queued = all(arrivals.next(WAIT_MAX) for _ in leases[1:])
        call("lock/unlock", key=f"{name}/{leases[0]:x}")
        return all(turns) and queued


class Contenders(Store):
    @property
    def waiters(self) -> list[int]:
        return [client.grant(TTL) for _ in range(self.few)]

    @property
    def leader(self) -> dict[str, Any]:
        """The leader of an election in which n other candidates have their keys."""
        name = self.new + "election"
        leader = call("election/campaign", name=name, lease=self.lease, value="me")["leader"]
        self.fill(name + "/")
        return {**leader, "name": name, "key": f"{name}/{self.lease:x}"}


ROWS = [
    Row("Range", RECORDS, lambda keys, n: found(keys) == n),
    Row("Range: one key", READ_VALUE, lambda large: call("kv/range", key=large)["kvs"]),
    Row("Range: keys only", KEYS, lambda keys, n: found(keys, keys_only=True) == n),
    Row("Range: count only", READ, lambda keys: found(keys, count_only=True) == 0),
    Row("Range: the first key", READ, lambda keys: found(keys, limit=1) == 1),
    Row("Range: the last key", READ,
        lambda keys: found(keys, limit=1, sort_order="DESCEND") == 1),
    Row("Range: the oldest key", READ,
        lambda keys: found(keys, limit=1, sort_target="CREATE", sort_order="ASCEND") == 1),
    Row("Range: the latest change", READ,
        lambda keys: found(keys, limit=1, sort_target="MOD", sort_order="DESCEND") == 1),
    Row("Range: the highest version", READ,
        lambda keys: found(keys, limit=1, sort_target="VERSION", sort_order="DESCEND") == 1),
    Row("Range: changed since a revision", READ,
        lambda keys, revision: found(keys, min_mod_revision=revision) == 0),
    Row("Range: created until a revision", READ,
        lambda keys: found(keys, max_create_revision=1) == 0),
    Row("Range: the least value", RECORDS._replace(excess="the client sorts by value"),
        lambda keys: found(keys, limit=1, sort_target="VALUE", sort_order="ASCEND") == 1),
    Row("Put", WRITE_VALUE, lambda new, value: call("kv/put", key=new, value=value)),
    Row("Put: over a large value", WRITE, lambda new_large: call("kv/put", key=new_large)),
    Row("Put: with the previous value", WRITE_VALUE,
        lambda new_large: call("kv/put", key=new_large, prev_kv=True)["prev_kv"]),
    Row("Put: of many pieces", writes(10 * PART),
        lambda new, value: call("kv/put", key=new, value=10 * value)),
    Row("DeleteRange", WRITE,
        lambda new_keys: call("kv/deleterange", **under(new_keys))["deleted"]),
    Row("DeleteRange: with the previous values", Need(1, RECORD),
        lambda new_keys: call("kv/deleterange", **under(new_keys), prev_kv=True)["prev_kvs"]),
    Row("Txn", Need(1, RECORD / 10), lambda new, few: call("kv/txn", success=puts(new, few))),
    Row("Txn: that compares a range", WRITE,
        lambda keys, new: call("kv/txn", success=puts(new, 1), compare=[
            {**under(keys), "result": "GREATER", "version": 0}])["succeeded"]),
    Row("Txn: that only reads", RECORDS,
        lambda keys: call("kv/txn", success=[{"request_range": under(keys)}])),
    Row("Watch", RECORDS,
        lambda history, n: watched(n, **under("/history/"), start_revision=history)),
    Row("Watch: one of many keys", READ,
        lambda history: watched(1, key="/history/0007", start_revision=history)),
    Row("LeaseGrant", WRITE, lambda: call("lease/grant", TTL=TTL)),
    Row("LeaseRevoke", WRITE, lambda new_lease: call("lease/revoke", ID=new_lease)),
    Row("LeaseKeepAlive", WRITE, lambda lease: call("lease/keepalive", ID=lease)["result"]["TTL"]),
    Row("LeaseLeases", LEASES, lambda leases: len(call("lease/leases")["leases"]) == leases),
    Row("Lock", WRITE, lambda used, lease: call("lock/lock", name=used, lease=lease)["key"]),
    Row("Unlock", WRITE, lambda leader: call("lock/unlock", key=leader["key"])),
    Row("Campaign", WRITE, lambda used, lease: call("election/campaign", name=used, lease=lease)),
    Row("Proclaim", WRITE, lambda leader: call("election/proclaim", leader=leader, value="new")),
    Row("Resign", WRITE, lambda leader: call("election/resign", leader=leader)),
    Row("Leader", LEADER, lambda election: call("election/leader", name=election)["kv"]),
    Row("Observe", LEADER, lambda election: call("election/observe", name=election)["result"]),
    Row("Compact", WRITE, lambda revision: call("kv/compaction", revision=revision)),
    Row("MemberList", LOCAL, lambda: call("cluster/member/list")),
    Row("Status", READ, lambda: call("maintenance/status")),
    Row("Alarm", READ, lambda: call("maintenance/alarm")),
    Row("Defragment", LOCAL, lambda: call("maintenance/defragment")),
    Row("AuthStatus", LOCAL, lambda: call("auth/status")),
    Row("Authenticate", LOCAL, lambda: refused("auth/authenticate")),
    Row("/version", LOCAL, lambda: page("/version")),
    Row("/livez", LOCAL, lambda: page("/livez")),
    Row("/metrics", LOCAL, lambda: page("/metrics")),
    # A probe is ordered, unless a write has just succeeded.
    Row("/health /readyz: ten of each, after a write", Need(5),
        lambda new: call("kv/put", key=new) and all(map(page, ["/health", "/readyz"] * 10))),
    Row("Lock Unlock: a tenth as many waiters", Need(1, 250, 0.2),
        lambda new, waiters: take_turns(new + "lock", waiters)),
    Row("LeaseTimeToLive", LEASE_STATUS,
        lambda lease: call("lease/timetolive", ID=lease)["grantedTTL"]),
    Row("LeaseTimeToLive: with keys", LEASE_KEYS,
        lambda lease: call("lease/timetolive", ID=lease, keys=True)["keys"]),
]
UNMEASURED = {"it has the handler of /health, and no form in JSON": "Check"}

methods = source("userspace/gateway/etcd/methods.c").partition("\n};")[0]
table = Table("pbft-etcd", ROWS)
table.covers(re.findall(r'^\t\{ (?:"\w+",|\.path =) "([\w/]+)"', methods, re.M), UNMEASURED)
table.run(Contenders, SIZE)
