# SPDX-License-Identifier: GPL-2.0
"""limits.py GATEWAY LOG: for each request that exceeds a limit, the gateway's log names the limit.

The gateway has --max-txn-ops 110, and the store has room for a few megabytes.
"""
import contextlib
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import grpc
from cases import WAIT_MAX, Server, Watch, equal, pb, run, until

server, log = Server(sys.argv[1]), Path(sys.argv[2])


@contextlib.contextmanager
def logged(pattern: str) -> Iterator[None]:
    before = log.stat().st_size
    yield
    until(lambda: re.search(pattern, log.read_bytes()[before:].decode()))


@contextlib.contextmanager
def refused(text: str, pattern: str) -> Iterator[None]:
    """The client must get etcd's @text, and the log a line that matches @pattern."""
    with logged(f"is refused: .*{pattern}"):
        try:
            yield
        except grpc.RpcError as error:
            assert text in error.details(), error.details()
        else:
            raise AssertionError("the request is accepted")


def puts(keys: range) -> None:
    server.kv.Txn(pb.TxnRequest(success=[{"request_put": {"key": b"many/%d" % n}} for n in keys]),
                  WAIT_MAX)


def long_key() -> None:
    """a key of 4097 bytes"""
    with refused("4096", "4096"):
        server.put(b"k" * 4097)


def large_request() -> None:
    """a request above 1.5 MiB, and one above the size of a gRPC message"""
    with refused("request is too large", r"1\.5 MiB"):
        server.put(b"k", bytes(1600000))
    with refused("larger than max", r"larger than max \(\d+ vs\. 2097152\)"):
        server.put(b"k", bytes(2200000))


def many_operations() -> None:
    """a transaction with more operations than --max-txn-ops"""
    with refused("too many operations", "--max-txn-ops is 110"):
        puts(range(111))


def many_keys() -> None:
    """a transaction that compares more than a million keys"""
    for first in range(0, 10000, 100):
        puts(range(first, first + 100))
    compare = pb.Compare(key=b"many/", range_end=b"many0", target=pb.Compare.VERSION, version=1)
    with refused("too many keys", "a million"):
        server.kv.Txn(pb.TxnRequest(compare=[compare] * 110), WAIT_MAX)


def long_lease() -> None:
    """a lease with too large a TTL"""
    with refused("too large lease TTL", "9000000000"):
        server.lease.LeaseGrant(pb.LeaseGrantRequest(TTL=9000000001), WAIT_MAX)


def many_watches() -> None:
    """the watch 16385 of a connection"""
    with contextlib.closing(Watch(server)) as watch, logged("watch is refused: .*16384"):
        for _ in range(16385):
            watch.send(create_request={"key": b"watched"})
        equal([n for n in range(16385) if watch.next().canceled], [16384])


def full_store() -> None:
    """a write to a full store"""
    with refused("database space exceeded", "--map-size"):
        for n in range(100):
            server.put(b"large/%d" % n, bytes(500000))


run(long_key, large_request, many_operations, many_keys, long_lease, many_watches, full_store)
