# SPDX-License-Identifier: GPL-2.0
"""exact.py CASE GATEWAY GATEWAY: what a comparison of a few keys with Redis cannot show."""
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from wire import Redis

r, other = Redis(sys.argv[2]), Redis(sys.argv[3])


def keys() -> None:
    """One key moves between the first page and the last, while many others come and go."""
    def list_often() -> None:
        for _ in range(10):
            found = r("keys", "*")
            assert len(set(found)) == len(found) == 20001 + 100, len(found)

    r.fill(20000)
    r("set", "a", 1)
    r("mset", *[word for i in range(100) for word in (f"b{i}", 1)])
    with ThreadPoolExecutor(1) as pool:
        listing = pool.submit(list_often)
        while not listing.done():
            for old, new in ("ab", "zy"), ("zy", "ab"):
                moves = [("rename", f"{old[1]}{i}", f"{new[1]}{i}") for i in range(100)]
                assert set(other.pipeline([("rename", old[0], new[0]), *moves])) == {"+OK"}
        listing.result()


def flushall() -> None:
    r.fill(20000)
    r.send(["flushall"])
    while other("exists", "fill0"):
        pass
    assert other("mset", "a", 1, "z", 1) == "+OK" and r.reply() == "+OK"
    assert r("keys", "*") == ["a", "z"]


def cursors() -> None:
    r.fill(1000)
    cursor, _ = r("scan", 0, "count", 500)
    other("scan", 0)
    assert other("scan", cursor).startswith("-ERR invalid cursor")
    assert len(r("scan", cursor, "count", 900)[1]) == 500


def select() -> None:
    r("set", "a", 1)
    commands = [("flushdb",), ("get", "a"), ("del", "a"), ("keys", "*"), ("scan", 0),
                ("hscan", "h", 0), ("watch", "a"), ("dbsize",)]
    for choice in [("select", 1)], [("multi",), ("select", 1), ("exec",)]:
        assert r.pipeline(choice)[-1][0] == "-"
        assert all("another database" in reply for reply in r.pipeline(commands))
        assert r.pipeline([("multi",), ("del", "a"), ("exec",)])[2].startswith("-EXECABORT")
        assert r.pipeline([("ping",), ("select", 0), ("get", "a")]) == ["+PONG", "+OK", "1"]


def failed_watch() -> None:
    replies = r.pipeline([("watch", "k" * 241), ("multi",), ("set", "a", 1), ("exec",)])
    assert replies[0][0] == "-" and replies[3] is None, replies


def expiry() -> None:
    """A key ends on time for a gateway, although the voters confirm that only later."""
    for _ in range(10):
        r("set", "a", 1, "px", 20)
        time.sleep(0.022)
        assert other("get", "a") is None
    assert r.pipeline([("set", "a", 1, "px", 900000), ("pttl", "a")])[1] <= 900000


def scan_expiring() -> None:
    r.pipeline([("set", "a", 1), ("set", "z", 1, "ex", 100000)])
    assert other("scan", 0) == ["0", ["a", "z"]]


r("flushall")
globals()[sys.argv[1]]()
