# SPDX-License-Identifier: GPL-2.0
"""lists.py GATEWAY PBFT_KV CASE...: large lists and lagging watches, beside a writer.

The case fill writes KEYS keys, by default 1500 with 6 MB. Each later write is one transaction,
whose number is the value of the key "writes". That number determines what it writes, so any result
can be compared with a model. The client's files are in the directory app.
"""
import contextlib
import functools
import os
import random
import subprocess
import sys
import threading
from collections.abc import Iterable, Iterator

import pbft
from cases import WAIT_MAX, Server, Watch, equal, pb, run

KEYS = int(os.environ.get("KEYS", "1500"))
FILLS = KEYS // 10      # the number of transactions that create the keys
PREFIX, END = b"list/", b"list0"
Pairs = list[tuple[bytes, bytes]]

gateway = Server(sys.argv[1])
client = pbft.Client("app/cluster.conf", key="app/client.key", timeout=WAIT_MAX)


@functools.cache
def written_by(number: int) -> Pairs:
    """Values begin with the number. Their sizes lie on both sides of what a sparse page omits, and
    some need several replies.
    """
    rng = random.Random(number)
    keys = range(10 * number - 10, 10 * number) if number <= FILLS else rng.sample(range(KEYS), 2)
    sizes = [150000 if number <= FILLS and key % 500 == 7 else
             rng.choice((128, 129, rng.randint(10, 8000), rng.randint(6000, 16000)))
             for key in keys]
    return [(PREFIX + b"%05d" % key, f"{number}.{rng.randbytes(size // 2).hex()}".encode()[:size])
            for key, size in zip(keys, sizes)]


def state_after(number: int) -> Pairs:
    return sorted(dict(pair for n in range(1, number + 1) for pair in written_by(n)).items())


def number_of(value: bytes) -> int:
    return int(value.partition(b".")[0])


def writes() -> int:
    return int(client.get("writes") or 0)


def write(number: int) -> int:
    return client.txn([], [pbft.Put("writes", str(number)),
                           *(pbft.Put(*pair) for pair in written_by(number))]).revision


@contextlib.contextmanager
def writer() -> Iterator[int]:
    """Keep writing meanwhile. Yield the number of a write that has been acknowledged."""
    first, done, failures = writes() + 1, threading.Event(), []

    def go_on() -> None:
        number = first
        try:
            while not done.wait(0.05):
                number += 1
                write(number)
        except pbft.Error as error:
            failures.append(error)

    write(first)
    thread = threading.Thread(target=go_on)
    thread.start()
    try:
        yield first
    finally:
        done.set()
        thread.join()
    equal(failures, [])


def expect_snapshot(pairs: Pairs, acknowledged: int) -> None:
    newest = max(number_of(value) for _, value in pairs)
    assert newest >= acknowledged, f"the list lacks write {acknowledged}"
    equal(len(pairs), KEYS)
    for got, wanted in zip(pairs, state_after(newest)):
        equal(got, wanted)


def expect_history(events: Iterable[tuple[bytes, bytes, bytes]], last: int) -> None:
    """Compare the key, value and previous value of each event with the writes up to @last."""
    state: dict[bytes, bytes] = {}
    rest = iter(events)
    for number in range(1, last + 1):
        for key, value in written_by(number):
            equal(next(rest), (key, value, state.get(key, b"")))
            state[key] = value


def pbft_kv(*words: str) -> bytes:
    return subprocess.run([sys.argv[2], "-c", "app/cluster.conf", "-k", "app/client.key", "-q",
                           "-t", str(WAIT_MAX), *words], stdout=subprocess.PIPE, check=True).stdout


def fill() -> None:
    """the keys are written"""
    for number in range(1, FILLS + 1):
        write(number)


def gateway_list() -> None:
    """the gateway lists one revision"""
    with writer() as acknowledged:
        reply = gateway.kv.Range(pb.RangeRequest(key=PREFIX, range_end=END), 5 * WAIT_MAX)
    equal((reply.count, reply.more), (KEYS, False))
    expect_snapshot([(kv.key, kv.value) for kv in reply.kvs], acknowledged)


def gateway_pages() -> None:
    """the gateway lists pages of one revision, each with the count of the rest"""
    pairs: Pairs = []
    request = pb.RangeRequest(key=PREFIX, range_end=END, limit=KEYS // 4 + 1)
    with writer() as acknowledged:
        while len(pairs) < KEYS:
            reply = gateway.kv.Range(request, 5 * WAIT_MAX)
            left = KEYS - len(pairs)
            equal((reply.count, len(reply.kvs), reply.more),
                  (left, min(left, request.limit), left > request.limit))
            pairs += [(kv.key, kv.value) for kv in reply.kvs]
            request.key = pairs[-1][0] + b"\0"
            request.revision = request.revision or reply.header.revision
    expect_snapshot(pairs, acknowledged)


def gateway_watch() -> None:
    """a watch at the gateway catches up with every value and previous value"""
    with writer() as acknowledged, contextlib.closing(Watch(gateway)) as watch:
        assert not watch.create(key=PREFIX, range_end=END, start_revision=1, prev_kv=True).canceled
        expect_history(((e.kv.key, e.kv.value, e.prev_kv.value) for e in watch.events(2**62)),
                       acknowledged)


def kv_range() -> None:
    """pbft-kv range prints one revision"""
    with writer() as acknowledged:
        lines = [line.split(b"\t") for line in pbft_kv("range", "list/", "--prefix").splitlines()]
    expect_snapshot([(line[-2], line[-1]) for line in lines], acknowledged)


def kv_dump() -> None:
    """pbft-kv dump prints one revision"""
    with writer() as acknowledged:
        words = pbft_kv("-0", "dump", "list/").split(b"\0")
    expect_snapshot(list(zip(words[::2], words[1::2])), acknowledged)


def python_range() -> None:
    """Python's range() returns one revision"""
    with writer() as acknowledged:
        records = client.range(PREFIX, prefix=True).records
    expect_snapshot([(record.key, record.value) for record in records], acknowledged)


def python_list() -> None:
    """Python's list() yields each key once, with a value that is not stale"""
    with writer() as acknowledged:
        pairs = list(client.list(PREFIX))
    equal(len(pairs), KEYS)
    for (key, value), (wanted, before) in zip(pairs, state_after(acknowledged)):
        equal(key, wanted)
        assert number_of(value) >= number_of(before)
        assert (key, value) in written_by(number_of(value))


run(*(globals()[name] for name in sys.argv[3:]))
