# SPDX-License-Identifier: GPL-2.0
"""The connections of pbft-etcd behave as etcd's do. The last case stops the gateway.

usage: connections.py ENDPOINT GATEWAY_PID REPLICA_PID REPLICA_PID
"""
import json
import os
import signal
import sys
from http.client import HTTPResponse
from pathlib import Path
from typing import Any

import h2.events
from cases import equal, pb, run, until
from raw import PREFACE, Raw, framed, json_watch, metric, post, until_closed

DATA, PING, GOAWAY = 0, 6, 7
PUT = framed(pb.PutRequest(key=b"k").SerializeToString())


def logged(text: str) -> int:
    return Path("gateway.log").read_text("utf-8").count(text)


def ask(path: str, body: str) -> tuple[int, Any]:
    with post(path, body) as s:
        response = HTTPResponse(s)
        response.begin()
        return response.status, json.load(response)


def authorities() -> None:
    """the authorities of all versions of etcd's Go client are accepted"""
    raw = Raw()
    for authority in "#initially=[http://127.0.0.1:2379]", "/run/pbft-etcd/socket", "":
        raw.call("KV/Put", PUT, authority=authority)
        raw.next(h2.events.DataReceived)


def canceled_calls() -> None:
    """a connection outlives 3000 canceled calls"""
    raw = Raw()
    for _ in range(3000):
        raw.h2.reset_stream(raw.call("Lease/LeaseKeepAlive", b"", False))
    raw.call("KV/Put", PUT)
    raw.next(h2.events.DataReceived)


def early_stream() -> None:
    """a stream that has sent 24 KB before the server's settings can send more"""
    create = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k" * 400))
    raw, creates = Raw(settle=False), framed(create.SerializeToString()) * 30
    stream = raw.call("Watch/Watch", creates, False)
    raw.h2.send_data(stream, creates)
    raw.flush()
    until(lambda: metric("watchers") == 60)
    raw.next(h2.events.DataReceived)
    assert raw.h2.local_flow_control_window(stream) > 0
    raw.socket.close()


def json_details() -> None:
    """URLs, base64, numbers and oneofs are read as in etcd 3.5"""
    equal(ask("/v3/kv/put", r'{"key":"YQ==\n","value":"YW\r\nJj\nYQ=\n=\n"}')[0], 200)
    reply = ask(f"http://{'a' * 250}:1/v3/kv/range?x", '{"key":"YQ=="}')[1]
    equal(reply["kvs"][0]["value"], "YWJjYQ==")
    grant = '{"TTL":600,"ID":-9223372036854775808}'
    equal([ask("/v3/lease/grant", grant)[0] for _ in range(2)], [200, 400])
    for path, body, cause in (
            ("kv/put", r'{"key":"Y\n"}', "base64"),
            ("lease/grant", '{"TTL":30,"ID":-9223372036854775809}', "64 bits"),
            ("maintenance/alarm", '{"memberID":"-1"}', "memberID"),
            ("kv/txn", '{"compare":[{"key":"YQ==","result":4294967297}]}', "result"),
            ("kv/txn", '{"success":[{"request_put":{},"request_range":{}}]}', "exclude")):
        status, reply = ask("/v3/" + path, body)
        equal((status, cause in reply["message"]), (400, True))


def advice() -> None:
    """an unimplemented method names the command to use"""
    for path, command in (("maintenance/snapshot", "snapshot save"), ("maintenance/hash", "doctor"),
                          ("maintenance/transfer-leadership", "step-down"),
                          ("cluster/member/add", "invite")):
        assert f"pbftctl {command}" in ask("/v3/" + path, "{}")[1]["message"]


def refusals() -> None:
    """refused connections are logged with their reasons, at a limited rate"""
    for _ in range(200):
        until_closed(b"\x16\3\1\0\0")
    until_closed(PREFACE + b"\0\0\0\0\0\0\0\0\0")
    until_closed(b"nonsense\r\n")
    assert 1 <= logged("the client uses TLS") < 20
    assert logged("HTTP/2 PROTOCOL_ERROR") and logged("is not HTTP/1.1")


def stop() -> None:
    """after SIGTERM come GOAWAY, the end of watches, and the answers to accepted writes"""
    raw, watch, kinds = Raw(), json_watch('{"key":"dw=="}'), []
    try:
        for pid in sys.argv[3:]:
            os.kill(int(pid), signal.SIGSTOP)
        plain = post("/v3/kv/put", '{"key":"aw=="}')
        for _ in range(10):
            raw.call("KV/Put", PUT)
        raw.h2.ping(b"accepted")
        raw.ping_acks(1)
        os.kill(int(sys.argv[2]), signal.SIGTERM)
        assert b"server stopped" in watch.makefile("rb").read()
    finally:
        for pid in sys.argv[3:]:
            os.kill(int(pid), signal.SIGCONT)
    # The library h2 reads nothing after a GOAWAY.
    frames = raw.socket.makefile("rb")
    while head := frames.read(9):
        frames.read(int.from_bytes(head[:3], "big"))
        kinds.append(head[3])
    equal((kinds[:2], kinds.count(GOAWAY), kinds.count(DATA)), ([GOAWAY, PING], 2, 10))
    assert b"revision" in plain.makefile("rb").read()


run(authorities, canceled_calls, early_stream, json_details, advice, refusals, stop)
