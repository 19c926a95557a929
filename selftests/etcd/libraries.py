# SPDX-License-Identifier: GPL-2.0
"""libraries.py ENDPOINT PID: test pbft-etcd with python3-etcd3, python3-etcd3gw and plain JSON. PID
is the primary's process, which one test kills.
"""
import http.client
import json
import os
import signal
import sys
from typing import Any

import etcd3
import etcd3gw
from cases import WAIT_MAX, equal, run

host, port = sys.argv[1].split(":")
grpc_client = etcd3.client(host, int(port), timeout=WAIT_MAX,
                           grpc_options=[("grpc.enable_http_proxy", 0)])
json_client = etcd3gw.client(host, int(port), timeout=WAIT_MAX)
json_client.session.trust_env = False
connection = http.client.HTTPConnection(host, int(port), timeout=WAIT_MAX)


def post(path: str, body: str, **headers: str) -> tuple[int, Any]:
    connection.request("POST", path, body, headers)
    response = connection.getresponse()
    return response.status, json.loads(response.read())


def etcd3_keys() -> None:
    """python3-etcd3: keys, transactions, leases, locks and the status"""
    client = grpc_client
    client.put("/g/a", b"\0\xff")
    assert client.replace("/g/a", b"\0\xff", "two") and not client.replace("/g/a", "one", "three")
    lease = client.lease(600)
    client.put("/g/b", "leased", lease)
    equal([value for value, _ in client.get_prefix("/g/")], [b"two", b"leased"])
    equal((lease.refresh()[0].TTL, list(lease.keys)), (600, [b"/g/b"]))
    lease.revoke()
    equal((client.get("/g/b"), lease.refresh()[0].TTL), ((None, None), 0))
    with client.lock("g", ttl=600) as lock:
        assert lock.is_acquired()
    equal(client.status().leader.name, "pbft-etcd-101")


def etcd3gw_keys() -> None:
    """python3-etcd3gw: keys, transactions, leases, locks and the status"""
    client = json_client
    assert client.create("/j/a", "one") and not client.create("/j/a", "again")
    assert client.replace("/j/a", "one", "two")
    lease = client.lease(600)
    client.put("/j/b", "leased", lease)
    equal([value for value, _ in client.get_prefix("/j/")], [b"two", b"leased"])
    equal((lease.refresh(), lease.keys()), (600, [b"/j/b"]))
    lease.revoke()
    equal(client.get("/j/b"), [])
    with client.lock("j", ttl=600) as lock:
        assert lock.is_acquired() and not client.lock("j").acquire()
    equal((len(client.members()), client.status()["version"][:4]), (1, "3.6."))


def watches() -> None:
    """watches of both libraries continue after the primary is killed"""
    start = grpc_client.put("/w/0", "0").header.revision
    grpc_events, cancel_grpc = grpc_client.watch_prefix("/w/", start_revision=start)
    json_events, cancel_json = json_client.watch_prefix("/w/", start_revision=start)
    os.kill(int(sys.argv[2]), signal.SIGKILL)
    for n in range(1, 4):
        json_client.put(f"/w/{n}", str(n))
    equal([next(grpc_events).value for _ in range(4)], [b"0", b"1", b"2", b"3"])
    equal([next(json_events)["kv"]["value"] for _ in range(4)], [b"0", b"1", b"2", b"3"])
    cancel_grpc()
    cancel_json()


def json_mapping() -> None:
    """JSON takes both spellings, both kinds of number and unknown fields, and omits defaults"""
    revision = post("/v3/kv/put", '{"key": "_w", "value": ""}')[1]["header"]["revision"]
    kv = {"key": "/w==", "create_revision": revision, "mod_revision": revision, "version": "1"}
    for path, body in (("/v3", '{"key": "/w==", "range_end": "AA==", "limit": 1, "x": [{}]}'),
                       ("/v3beta", '{"key": "/g", "rangeEnd": "AA", "sortOrder": "DESCEND"}'),
                       ("/v3alpha", f'{{"key": "/w==", "revision": "{revision}", "limit": null}}')):
        status, reply = post(path + "/kv/range", body)
        del reply["header"]
        equal((status, reply), (200, {"kvs": [kv], "count": "1"}))


def json_errors() -> None:
    """JSON errors have a status, a code and a message, and leave the connection usable"""
    for path, body, status, code, text in (
            ("kv/put", "", 400, 3, "etcdserver: key is not provided"),
            ("kv/put", '{"key": "YQ==", "lease": 5}', 404, 5, "requested lease not found"),
            ("kv/put", '{"key": "a b"}', 400, 3, '"key" must be a string in base64'),
            ("kv/put", '{"key": "YQ==", "lease": 99999999999999999999}', 400, 3, "64-bit integer"),
            ("kv/put", '{"key": "%s"}' % ("YWFh" * 1366), 400, 3, "4096 bytes"),
            ("kv/put", '{"key" 1}', 400, 3, "not valid JSON"),
            ("kv/put", '{"key": "YQ', 400, 3, "ends before"),
            ("kv/put", '{"value": "%s"}' % ("A" * 4000000), 400, 3, "request is too large"),
            ("kv/txn", '{"success": [' * 500, 400, 3, "too many operations"),
            ("auth/authenticate", "{}", 400, 9, "authentication is not enabled"),
            ("auth/user/list", "{}", 501, 12, "does not implement /v3/auth/user/list")):
        got, reply = post("/v3/" + path, body)
        assert (got, reply["code"]) == (status, code) and text in reply["message"], (got, reply)
    equal(post("/v3/kv/put", '{"key": "YQ=="}', Origin="http://page.example")[0], 403)


run(etcd3_keys, etcd3gw_keys, json_mapping, json_errors, watches)
