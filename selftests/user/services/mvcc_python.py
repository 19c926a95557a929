# SPDX-License-Identifier: GPL-2.0
# mypy: ignore-errors
"""The cases of mvcc-python.sh. Prints a line for each: its status, and its description."""
import asyncio
import os
import signal
import threading
import time
import traceback

import pbft

LONG = 120      # seconds to wait for anything that must happen


def raises(kind, text, function, *arguments, **more):
    try:
        function(*arguments, **more)
    except kind as error:
        assert text in str(error), error
        return error
    raise AssertionError(f"no {kind.__name__}")


def eventually(condition):
    end = time.monotonic() + LONG
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.02)


def transactions(client):
    """a transaction takes one revision, and returns the result of each request"""
    before = client.revision()
    done = client.txn([pbft.version("t/a") == 0, pbft.lease_of("t/a") != 5],
                      [pbft.Put("t/a", "1"), pbft.Put("t/b", b"\0"), pbft.Get("t/", prefix=True)])
    assert done and done.revision == before + 1
    assert [(r.key, r.value) for r in done.results[2]] == [(b"t/a", b"1"), (b"t/b", b"\0")]
    done = client.txn([pbft.value("t/a") > "1"], [], [pbft.Txn(
        [pbft.mod_revision("t/a") < before + 2], [pbft.Delete("t/a", "t/c", previous=True)])])
    assert not done and done.results[0] and done.results[0].results[0].count == 2
    assert client.get("t/a") is None and client.get("t/a", revision=before + 1) == b"1"
    old = client.range("t/", prefix=True, revision=before + 1, limit=1)
    assert (old.count, old.more, old.records[0].version) == (2, True, 1)
    raises(ValueError, "also puts", client.txn, [], [pbft.Put("a", ""), pbft.Put("a", "")])
    raises(TypeError, "comparison", client.txn, [True], [])
    raises(pbft.Refused, "future", client.get, "t/a", revision=2**62)


def large(client):
    """put, get, cas, list and delete accept keys and values above the limits of the service kv"""
    key, value = b"big/" + b"k" * 496, os.urandom(1536 * 1024)
    client.put("big/a", "small")
    client.put("big/b", value)
    assert client.get("big/b") == value and client.cas(key, None, "1") and client.get(key) == b"1"
    assert list(client.list("big/")) == [(b"big/a", b"small"), (b"big/b", value), (key, b"1")]
    raises(ValueError, "1.5 MiB", client.put, "big/b", value + b"x")
    raises(ValueError, "4096", client.put, key.ljust(4097, b"k"), "")
    assert client.delete(key) and client.delete("big/", prefix=True) and not client.get("big/a")


def listing(client):
    """list() shows one revision, whatever is written between its pages"""
    async def write_between_pages():
        async with pbft.AsyncClient(timeout=LONG) as other:
            async for key, value in other.list("pages/"):
                await other.put("pages/9", key)
                yield key, value

    async def collect():
        return [record async for record in write_between_pages()]

    # Together these records exceed any page.
    records = [(b"pages/%d" % i, bytes(50000 if i < 2 else 1400000)) for i in range(10)]
    for key, value in records:
        client.put(key, value)
    assert asyncio.run(collect()) == records
    client.put(*records[-1])
    pages = client.list("pages/")
    first = next(pages)
    client.delete("pages/", prefix=True)
    assert [first, *pages] == records


def watching(client):
    """a watch gets other threads' writes, even more than its queue holds, and ends when closed"""
    def write():
        for i in range(12):
            client.txn([], [pbft.Put(f"w/{k:03}", str(i)) for k in range(128)])
        client.delete("w/000")

    with client.watch("w/", prefix=True, previous=True) as watch:
        assert watch.next(0.01) is None
        writer = threading.Thread(target=write)
        writer.start()
        events = [watch.next(LONG)]
        writer.join()
        events += [watch.next(LONG) for _ in range(12 * 128)]
        assert [(e.key, e.value) for e in events[:-1]] == [
            (b"w/%03d" % k, b"%d" % i) for i in range(12) for k in range(128)]
        assert (events[-1].type, events[-1].previous.value) == ("delete", b"11")
        threading.Timer(0.05, watch.close).start()
        assert not list(watch)
    client.compact(events[-1].revision)
    error = raises(pbft.Compacted, "compacted", next, client.watch("w/000", start=2))
    assert error.revision == events[-1].revision


def locks(client):
    """a lock excludes threads, and the tokens rise"""
    tokens, inside = [], []

    def work():
        for _ in range(3):
            with client.lock("counter", ttl=LONG) as lock:
                inside.append(1)
                client.get("anything")
                tokens.append((lock.token, len(inside)))
                inside.pop()

    threads = [threading.Thread(target=work) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert tokens == sorted(set(tokens)) and [n for _, n in tokens] == [1] * 12
    with client.elect("boss", "me", ttl=LONG):
        assert client.leader("boss").value == b"me"
        raises(pbft.Timeout, "not become free", client.lock("boss", wait=0.5).__enter__)
    assert client.leader("boss") is None
    with client.lock("boss", wait=0):
        raises(pbft.Timeout, "not become free", client.lock("boss", wait=0).__enter__)
    eventually(lambda: not client.leases())


def lost(client):
    """a holder learns that its lock is lost"""
    def hold():
        with client.lock("lost", ttl=LONG) as lock:
            client.revoke(lock.lease)
            eventually(lambda: not lock.held)

    raises(pbft.LockLost, "lost", hold)


def leases(client):
    """a lease is renewed while the program sleeps, and that of a killed child expires"""
    with client.lease(6) as kept:
        client.put("kept", "", lease=kept)
        child = os.fork()
        if not child:
            with client.lease(7) as lease:
                client.put("child", "", lease=lease)
                os.kill(os.getpid(), signal.SIGKILL)
        os.waitpid(child, 0)
        assert client.get("child") == b""
        time.sleep(7)
        eventually(lambda: client.get("child") is None)
        assert not kept.ended and client.lease_status(kept).keys == [b"kept"]
    assert client.get("kept") is None and client.lease_status(kept) is None
    raises(pbft.LeaseNotFound, "does not exist", client.renew, kept)


def asynchronous(_):
    """the asyncio client has watches, leases and locks; a cancelled contender leaves the queue"""
    async def run():
        async with pbft.AsyncClient(timeout=LONG) as client, client.lease(LONG) as lease:
            async with client.watch("as/", prefix=True) as watch:
                await asyncio.gather(*(client.put(f"as/{i}", "", lease=lease) for i in range(300)))
                assert len({(await watch.next(LONG)).key for _ in range(300)}) == 300
            await client.put("as/large", bytes(200000))
            assert len(await client.get("as/large")) == 200000
            assert len([key async for key, _ in client.list("as/")]) == 301
            async with client.lock("as", ttl=LONG, wait=LONG):
                waiter = asyncio.ensure_future(client.lock("as", ttl=LONG).__aenter__())
                while len(await client.leases()) < 3:
                    await asyncio.sleep(0.01)
                waiter.cancel()
            async with client.lock("as", wait=LONG / 2) as lock:
                assert lock.held and (await client.txn([pbft.version("as/0") == 1], []))

    asyncio.run(run())


def canceled(client):
    """a canceled task drops what it has not sent, unless that releases a lease or a lock"""
    async def run():
        async with pbft.AsyncClient(timeout=LONG) as other:
            lease = await other.grant(10 * LONG)
            lock = await other.lock("canceled", ttl=10 * LONG).__aenter__()
            puts = [other.txn([], [pbft.Put(f"c/{i:03}", bytes(30000))]) for i in range(600)]
            kept, *tasks = map(asyncio.ensure_future, (
                other.txn([], [pbft.Put("kept", "")]), *puts, other.revoke(lease),
                lock.__aexit__(None)))
            await asyncio.sleep(0)
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
            assert await kept
            end = time.monotonic() + LONG
            while {lease, lock.lease} & set(await other.leases()):
                assert time.monotonic() < end
            await other.txn([], [pbft.Put("c/last", "")])

    asyncio.run(run())
    assert client.range("c/", prefix=True, limit=1).count < 300


def interrupted(client):
    """an interrupted call drops what it has not sent"""
    class Interrupts:
        """The handler runs when the call begins to wait, just after it has queued its request."""
        def __index__(self):
            signal.raise_signal(signal.SIGINT)
            return 0

    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    raises(KeyboardInterrupt, "", client.txn, [], [pbft.Put("i/a", "", lease=Interrupts())])
    signal.signal(signal.SIGINT, handler)
    client.txn([], [pbft.Put("i/b", "")])
    assert [key for key, _ in client.list("i/")] == [b"i/b"]


with pbft.Client(timeout=LONG) as shared:
    for case in (transactions, large, listing, watching, locks, lost, leases, asynchronous,
                 canceled, interrupted):
        try:
            case(shared)
            print(0, case.__doc__, flush=True)
        except Exception:
            traceback.print_exc()
            print(1, case.__doc__, flush=True)
