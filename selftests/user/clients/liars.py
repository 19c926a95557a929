# SPDX-License-Identifier: GPL-2.0
# mypy: ignore-errors
"""liars.py CLUSTER KEY WORK GOAL: repeat the work until the client has come to its judgment.

With the goal "names", it must name replica 3. With "trusts", it must compare enough replies of
replica 3 without naming it. It must never name another one.
"""
import itertools
import sys
import time

import pbft

LIAR = 3
PATIENCE = 300
client = pbft.Client(sys.argv[1], sys.argv[2], timeout=PATIENCE)


def prepare():
    if client.get("prepared"):
        return
    client.put("large", bytes(200000))
    for page in range(20):
        client.txn(success=[pbft.Put(f"small/{page}/{i}", bytes(100)) for i in range(60)])
    client.put("account", "secret")
    client.put("prepared", "yes")


def write():
    client.put("busy", str(time.time()))
    time.sleep(0.003)


def get():
    assert client.get("account") == b"secret"


def other():
    client.get("busy")


def pages():
    assert len(client.range("small/", prefix=True).records) == 1200


def values():
    assert client.get("large") == bytes(200000)


def resume():
    revision = client.txn(success=[pbft.Put("watched", "event")]).revision
    with client.watch("watched", start=revision) as watch:
        assert next(watch).revision == revision


def everything():
    with client.watch("busy") as watch:
        lease = client.grant(600)
        for work in get, other, pages, values, resume, client.revision, client.leases:
            work()
        client.lease_status(lease)
        client.revoke(lease)
        list(itertools.islice(watch, 5))


def main(work, goal):
    end = time.monotonic() + PATIENCE
    if goal != "forever":
        prepare()
    while goal == "forever" or time.monotonic() < end:
        work()
        standings = client.standings()
        named = [s.replica for s in standings if s.wrong]
        if named or (goal == "trusts"
                     and standings[LIAR].compared >= (2000 if work is everything else 200)):
            break
    print(*(f"# {s}" for s in standings), sep="\n")
    return named != [LIAR] if goal == "names" else bool(named) or time.monotonic() >= end


sys.exit(main(globals()[sys.argv[3]], sys.argv[4]))
