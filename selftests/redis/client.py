# SPDX-License-Identifier: GPL-2.0
"""Exercise pbft-redis with Python's redis package. The argument is the path of the Unix socket."""
import sys
from concurrent.futures import ThreadPoolExecutor

import redis  # type: ignore


def main() -> None:
    r = redis.Redis(unix_socket_path=sys.argv[1], decode_responses=True)
    assert r.ping()
    assert r.set("py", "1", ex=100) and r.get("py") == "1"
    assert 0 < r.ttl("py") <= 100
    assert r.set("py", "2", nx=True) is None
    with r.pipeline(transaction=False) as pipe:
        for i in range(2000):
            pipe.set(f"py{i:04}", "x" * (i % 100))
        assert all(pipe.execute())
    assert r.mget("py0007", "none") == ["x" * 7, None]
    assert sorted(r.scan_iter("py1*", count=100)) == [f"py{i}" for i in range(1000, 2000)]
    assert len(r.keys("py0*")) == 1000
    r.hset("pyh", mapping={"a": 1, "b": 2})
    r.rpush("pyl", *range(100))
    assert r.hgetall("pyh") == {"a": "1", "b": "2"} and r.lrange("pyl", -2, -1) == ["98", "99"]
    try:
        r.sadd("s", 1)
        raise AssertionError("there are no sets")
    except redis.ResponseError as e:
        assert "unknown command" in str(e)
    transfers(r)


def transfers(r: redis.Redis) -> None:
    """Threads move money between accounts with WATCH, MULTI and EXEC. None of it may be lost."""
    r.mset({f"account{i}": 100 for i in range(3)})

    def transfer(start: int) -> None:
        for i in range(start, start + 20):
            r.transaction(lambda p: move(p, f"account{i % 3}", f"account{(i + 1) % 3}"),
                          f"account{i % 3}", f"account{(i + 1) % 3}")

    def move(p: redis.client.Pipeline, a: str, b: str) -> None:
        have, has = int(p.get(a)), int(p.get(b))
        p.multi()
        p.set(a, have - 1)
        p.set(b, has + 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(transfer, range(4)))
    assert sum(map(int, r.mget("account0", "account1", "account2"))) == 300


main()
