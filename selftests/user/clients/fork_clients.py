# SPDX-License-Identifier: GPL-2.0
# mypy: ignore-errors
"""The cases of fork-clients.sh. The argument names one."""
import asyncio
import ctypes
import os
import sys
import threading
from struct import pack

import pbft
from pbft._session import Request, Way


def start_child(work):
    """Run work() in a child process. Return a function that waits for the child, and returns the
    repr of its result or the name of its exception.
    """
    reader, writer = os.pipe()
    pid = os.fork()
    if not pid:
        try:
            text = repr(work())
        except BaseException as err:
            text = type(err).__name__
        os.write(writer, text.encode())
        os._exit(0)

    def wait():
        os.waitpid(pid, 0)
        return os.read(reader, 1000).decode()
    os.close(writer)
    return wait


def in_child(work):
    return start_child(work)()


def new_client():
    client = pbft.Client(timeout=120)
    client.put("a", "1")
    client.put("b", "2")
    return client


def siblings():
    client = new_client()
    assert in_child(lambda: client.get("a")) == "b'1'"
    assert in_child(lambda: client.get("b")) == "b'2'"
    assert in_child(lambda: client.put("c", "3", logged=True)) == "None"
    assert in_child(lambda: client.result(1)) == "ValueError"
    assert client.get("c") == b"3"


def library_siblings():
    """libpbft opens a new session for each child that uses an inherited client."""
    client = new_client()

    def get(key):
        client._session._pid = os.getpid()      # hide the fork from the Python wrapper
        return client.get(key)
    assert in_child(lambda: get("a")) == "b'1'"
    waits = [start_child(lambda key=key: [get(key) for _ in range(20)][-1]) for key in "abab"]
    assert [wait() for wait in waits] == ["b'1'", "b'2'"] * 2
    assert get("b") == b"2"


def daemonize():
    client = new_client()
    assert in_child(lambda: (client.put("d", "4"), client.get("d"))) == "(None, b'4')"


def child_closes():
    client = new_client()
    assert in_child(client.close) == "None"
    assert client.get("b") == b"2"


def outstanding():
    """An operation that was submitted before the fork completes in the parent only."""
    session, answers = new_client()._session, []
    session.submit(Request(Way.CALL, b"\2" + pack("<I", 1) + b"a"), 120, answers.append)

    def finish():
        while not answers:
            session.poll()
        return answers[0]
    assert in_child(lambda: isinstance(finish(), pbft.Replaced)) == "True"
    assert finish()[-1:] == b"1"


def queued_mvcc():
    """A request that <pbft/mvcc.h> had queued before the fork is sent by the parent only."""
    client = new_client()
    coordinator = client._session.mvcc()
    steps = coordinator.run(pbft.Put("queued", "1"), 120)
    signal, _ = next(steps)

    def finish():
        while not signal.is_set:
            coordinator.poll()
    assert in_child(lambda: (finish(), next(steps))) == "Replaced"
    assert not pbft.Client(timeout=120).range("queued").records
    finish()
    assert pbft.Client(timeout=120).range("queued").records[0].version == 1


def busy_thread():
    client, inside, leave = new_client(), threading.Event(), threading.Event()

    def hold():
        with client._driver._lock:
            inside.set()
            leave.wait()
    threading.Thread(target=hold, daemon=True).start()
    inside.wait()
    assert in_child(lambda: client.get("a")) == "b'1'"
    leave.set()
    assert client.get("a") == b"1"


def asyncio_siblings():
    new_client()
    client = pbft.AsyncClient(timeout=120)
    assert in_child(lambda: asyncio.run(client.get("a"))) == "b'1'"
    assert in_child(lambda: asyncio.run(client.get("b"))) == "b'2'"


def asyncio_child_closes():
    """A child that closes the client must leave its socket in the parent's event loop."""
    client, loop = pbft.AsyncClient(timeout=120), asyncio.new_event_loop()
    loop.run_until_complete(client.put("a", "1"))
    assert in_child(lambda: asyncio.run(client.close())) == "None"
    with open(f"/proc/self/fdinfo/{loop._selector.fileno()}") as info:
        watched = [int(line.split()[1]) for line in info if line.startswith("tfd:")]
    assert client._session.fileno() in watched


def unshared_key():
    """A child takes the key's only session, but not from a parent that needs it."""
    client, (started, start) = pbft.Client(timeout=120), os.pipe()
    early = start_child(lambda: (os.read(started, 1), client.put("a", "early")))
    with client.lock("job", ttl=600) as lock:
        os.write(start, b".")
        assert early() == "Replaced"
        assert in_child(lambda: client.put("a", "late")) == "Replaced"
        client.put("a", "parent")
        assert lock.held
    assert in_child(lambda: client.get("a")) == "b'parent'"


def open_client():
    """Children use the parent's open client at the same time, on connections of their own."""
    lib, cluster, client = ctypes.CDLL("libpbft.so.0"), ctypes.c_void_p(), ctypes.c_void_p()
    assert not lib.pbft_cluster_open(ctypes.byref(cluster), b"cluster.conf", None, 0)
    assert not lib.pbft_open_client_new(ctypes.byref(client), cluster, None)

    def echo(size):
        status, result, length = ctypes.c_uint8(), ctypes.c_void_p(), ctypes.c_uint32()
        err = lib.pbft_open_client_call(client, b"\6" + pack("<II", size, 0), 9,
                                        ctypes.c_uint64(120 * 10**9), ctypes.byref(status),
                                        ctypes.byref(result), ctypes.byref(length))
        return err or length.value - 1

    def sockets():
        links = (os.path.realpath(f"/proc/self/fd/{fd}") for fd in os.listdir("/proc/self/fd")
                 if int(fd) > 2)
        return {os.path.basename(link) for link in links if "socket:" in link}

    others = sockets()
    assert echo(1) == 1
    inherited = sockets() - others
    assert inherited
    waits = [start_child(lambda n=n: (echo(n), echo(n), len(sockets() & inherited)))
             for n in (2, 3, 4)]
    assert [wait() for wait in waits] == ["(2, 2, 0)", "(3, 3, 0)", "(4, 4, 0)"]
    assert echo(5) == 5


globals()[sys.argv[1]]()
