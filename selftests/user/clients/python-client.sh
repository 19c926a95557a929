#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The Python package pbft, installed below a prefix: clients with and without an event loop.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without python3
unset MAKEFLAGS MAKELEVEL PBFT_CLUSTER PBFT_KEY

install_() { make -s -C "$USER_TEST" "$1" PREFIX="$dir/opt" >make.log 2>&1 || { cat make.log; false; }; }
check "make install succeeds" install_ install
export PYTHONPATH="$dir/opt/lib/python3/dist-packages" LD_LIBRARY_PATH="$dir/opt/lib"
export PYTHONDONTWRITEBYTECODE=1

cat >cases.py <<'END_OF_CASES'
"""Each test is a function. Prints a line for each test: its status, and its docstring."""
import asyncio
import os
import signal
import sys
import threading
import time
import traceback

import pbft

SITE = {"PBFT_CLUSTER": "cluster.conf", "PBFT_KEY": "keys/client-100.key"}


def fails(kind, words, function, *args, **more):
    try:
        result = function(*args, **more)
        if asyncio.iscoroutine(result):
            asyncio.run(result)
    except kind as err:
        assert words in str(err), err
        return err
    raise AssertionError(f"no {kind.__name__}")


def store():
    """put, get and delete work, and text is encoded as UTF-8"""
    with pbft.Client() as client:
        assert client.id == 100
        client.put("gr\u00fc\u00dfe", "hello")
        assert client.get("gr\u00fc\u00dfe".encode()) == b"hello"
        client.put(b"\0\xff", bytearray(b"\0\n"))
        assert client.get(memoryview(b"\0\xff")) == b"\0\n"
        client.put("empty", "")
        assert client.get("empty") == b"" and client.get("none") is None
        assert client.delete("empty") and not client.delete("empty")
        assert client.get("empty") is None


def swap():
    """cas stores a value only if the old one is as expected"""
    with pbft.Client() as client:
        assert client.cas("swap", None, "1") and not client.cas("swap", None, "2")
        assert client.cas("swap", "1", "2") and not client.cas("swap", "1", "3")
        assert client.get("swap") == b"2" and not client.cas("no swap", "1", "3")


def logged():
    """a logged or appended operation is visible, and its result can be fetched"""
    async def later():
        async with pbft.AsyncClient() as client:
            await client.put("log", "2", logged=True)
            assert await client.get("log") == b"2"
            tickets = await asyncio.gather(client.append(delete), client.append(delete))
            results = await asyncio.gather(*(client.result(t) for t in tickets * 2))
            assert results == [b"\0", b"\1"] * 2

    delete = b"\3\3\0\0\0log"
    with pbft.Client() as client:
        client.put("log", "1", logged=True)
        assert client.get("log") == b"1"
        ticket = client.append(delete)
        assert client.get("log") is None and client.result(ticket) == b"\0"
        fails(pbft.Refused, "refused", lambda: client.result(client.append(b"nonsense")))
        for wrong in 0, ticket + 50, ticket + 2**64:
            fails(ValueError, "last 64", client.result, wrong)
    asyncio.run(later())


def ranges():
    """list returns all pages in order, and can start after a key"""
    with pbft.Client() as client:
        names = [b"page/%d" % i for i in range(10, 17)]
        for name in names:
            client.put(name, b"x" * 20000)
        assert [key for key, _ in client.list("page/")] == names
        assert {len(value) for _, value in client.list("page/")} == {20000}
        assert [key for key, _ in client.list("page/", names[3])] == names[4:]
        assert not list(client.list("nothing"))


def raw():
    """call and read send raw operations"""
    with pbft.Client() as client:
        client.put("raw", "bytes")
        assert client.read(b"\2\3\0\0\0raw") == b"\0\5\0\0\0bytes"
        assert client.call(b"\3\3\0\0\0raw") == b"\0"
        err = fails(pbft.Refused, "refused", client.call, b"nonsense")
        assert err.result == b"\3" and isinstance(err, pbft.Error)


def arguments():
    """invalid arguments raise errors that state the limit"""
    with pbft.Client() as client:
        fails(ValueError, "1 to 256 bytes, not 0", client.put, "", "")
        fails(ValueError, "1 to 256 bytes, not 257", client.get, "k" * 257)
        fails(ValueError, "at most 60416 bytes, not 60417", client.put, "k", "v" * 60417)
        fails(ValueError, "together", client.cas, "k", "v" * 40000, "v" * 40000)
        fails(ValueError, "at most 61440 bytes", client.call, b"o" * 61441)
        fails(TypeError, "not int", client.put, "k", 1)
        client.put("k", "v" * 60416)
        assert len(client.get("k")) == 60416
    for timeout in 0, -1, float("nan"):
        fails(ValueError, "more than 0 seconds", pbft.Client, timeout=timeout)
        fails(ValueError, "more than 0 seconds", pbft.AsyncClient, timeout=timeout)


def files():
    """missing or invalid files are named in the error"""
    bad = pbft.ConfigurationError
    fails(bad, "none.conf: No such file", pbft.Client, "none.conf")
    fails(bad, "none.key: cannot read the private key: No such file", pbft.Client, key="none.key")
    fails(bad, "belongs to no client", pbft.Client, key="keys/replica-1.key")
    fails(bad, "cluster.conf", pbft.Client, key="cluster.conf")
    fails(bad, "the same as this private key", pbft.Client, "shown.conf", "keys/client-101.key")
    os.environ["PBFT_CLUSTER"] = "gone.conf"
    fails(bad, "PBFT_CLUSTER names gone.conf: No such file", pbft.Client)
    os.environ.update(PBFT_CLUSTER="", PBFT_KEY="")
    if not os.path.exists("/etc/pbft"):
        fails(bad, "PBFT_CLUSTER is not set, and /etc/pbft/cluster.conf does not", pbft.Client)
        fails(bad, "PBFT_KEY is not set, and /etc/pbft/client.key does not", pbft.Client,
              "cluster.conf")
        os.mkdir("cluster")
        os.link("cluster.conf", "cluster/cluster.conf")
        os.link("keys/client-102.key", "cluster/client.key")
        with pbft.Client() as client:
            assert client.id == 102
        if os.geteuid() == 0 and os.system("chown 1 cluster 2>/dev/null") == 0:
            fails(bad, "cluster/cluster.conf belongs to another user", pbft.Client)
        os.rename("cluster", "found")


def threads():
    """threads share a client"""
    with pbft.Client() as client:
        def count():
            for _ in range(20):
                while True:
                    old = client.get("threads")
                    if client.cas("threads", old, str(int(old or 0) + 1)):
                        break
        workers = [threading.Thread(target=count) for _ in range(4)]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join()
        assert client.get("threads") == b"80"


def closing():
    """a closed client raises Canceled"""
    client = pbft.Client()
    client.close()
    client.close()
    fails(pbft.Canceled, "closed", client.get, "k")
    later = pbft.AsyncClient()
    asyncio.run(later.close())
    fails(pbft.Canceled, "closed", later.get, "k")


def sessions():
    """two clients with one key both work"""
    with pbft.Client() as first:
        first.put("turn", "first")
        with pbft.Client() as second:
            second.put("turn", "second")
            first.put("turn", "third")
            assert second.get("turn") == b"third"


def many():
    """asyncio: more operations than may be outstanding complete in order"""
    async def work():
        async with pbft.AsyncClient() as client:
            await asyncio.gather(*(client.put("many", str(i)) for i in range(300)))
            assert await client.get("many") == b"299"
            found = await asyncio.gather(*(client.get("many") for _ in range(200)))
            assert set(found) == {b"299"}
            await client.put("many/1", "a")
            await client.put("many/2", "b")
            assert [pair async for pair in client.list("many/")] == [
                (b"many/1", b"a"), (b"many/2", b"b")]
            assert await client.cas("many", "299", "0") and await client.delete("many")
            assert await client.read(b"\2\4\0\0\0many") == b"\1"
            try:
                await client.call(b"nonsense")
            except pbft.Refused:
                return
            raise AssertionError("it was not refused")
    asyncio.run(work())


def cancel():
    """asyncio: cancelling one operation spares the others, and close cancels all"""
    async def work():
        client = pbft.AsyncClient()
        tasks = [asyncio.ensure_future(client.put(f"cancel/{i}", "x")) for i in range(100)]
        await asyncio.sleep(0)
        tasks[1].cancel()
        tasks[99].cancel()
        ends = await asyncio.gather(*tasks, return_exceptions=True)
        assert [i for i, end in enumerate(ends) if end is not None] == [1, 99], ends
        tasks = [asyncio.ensure_future(client.put("cancel", "x")) for i in range(100)]
        await asyncio.sleep(0)
        await client.close()
        ends = await asyncio.gather(*tasks, return_exceptions=True)
        assert all(isinstance(end, pbft.Canceled) for end in ends), ends
    asyncio.run(work())


def silence():
    """without a quorum operations time out, and name the silent replicas"""
    began = time.monotonic()
    with pbft.Client(timeout=0.3) as client:
        err = fails(pbft.Timeout, "no messages from", client.put, "late", "x")
        assert isinstance(err, TimeoutError)
        for _ in range(63):
            client.timeout = 0.001
            fails(pbft.Timeout, "", client.put, "late", "x")
        fails(pbft.Timeout, "this one was not sent", client.put, "late", "x")

    async def work():
        async with pbft.AsyncClient(timeout=0.3) as later:
            ends = await asyncio.gather(*(later.put("late", "x") for _ in range(70)),
                                        return_exceptions=True)
            assert all(isinstance(end, pbft.Timeout) for end in ends), ends
            assert ["not sent" in str(end) for end in ends] == [False] * 64 + [True] * 6, ends
    asyncio.run(work())
    assert time.monotonic() - began < 60


def interrupt():
    """Ctrl-C ends the wait for an answer"""
    signal.signal(signal.SIGINT, signal.default_int_handler)    # a background job ignores it
    with pbft.Client(timeout=None) as client:
        threading.Timer(0.3, os.kill, (os.getpid(), signal.SIGINT)).start()
        fails(KeyboardInterrupt, "", client.put, "late", "x")


def library():
    """a missing libpbft is named in the error"""
    fails(pbft.ConfigurationError, "libpbft.so.0 cannot be used", pbft.Client)


for test in sys.argv[1:]:
    os.environ.update(SITE)
    try:
        globals()[test]()
        print(0, globals()[test].__doc__)
    except Exception:
        traceback.print_exc()
        print(1, globals()[test].__doc__)
END_OF_CASES

# run NAME...: run these test functions of cases.py, and report their results as TAP
run()
{
	python3 cases.py "$@" >out 2>err
	while read -r status name; do
		ok "$status" "$name"
	done <out
	sed 's/^/# /' err
	[ "$(wc -l <out)" -eq $# ] || ok 1 "all Python cases ran: $*"
}

new_cluster
public=$("$bin/pbftctl" pubkey keys/client-101.key)
sed "s|$public|$(head -c 44 keys/client-101.key)|" cluster.conf >shown.conf
start_all
run store swap logged ranges raw arguments files threads closing sessions many cancel
check "pbft-kv reads what the Python client stored" [ "$(kv 101 get swap)" = 2 ]
stop_all
run silence interrupt
LD_LIBRARY_PATH=$dir run library

check "make uninstall succeeds" install_ uninstall
check "make uninstall leaves no file" [ -z "$(find opt ! -type d)" ]
done_testing
