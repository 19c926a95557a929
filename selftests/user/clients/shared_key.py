# SPDX-License-Identifier: GPL-2.0
# mypy: ignore-errors
"""The cases of shared-key.sh. The argument names one."""
import os
import signal
import sys
import time

import pbft


def count(client, name, rounds):
    """Increment a counter by compare-and-swap, which fails unless each step executes exactly once.
    """
    padding = os.urandom(3000)      # so that a request needs more than one datagram
    client.put(name, b"0" + padding)
    for i in range(rounds):
        assert client.cas(name, b"%d" % i + padding, b"%d" % (i + 1) + padding)
    assert client.get(name) == b"%d" % rounds + padding


def fork(work):
    pid = os.fork()
    if not pid:
        work()
        os._exit(0)
    return pid


def workers():
    """Fifty forked workers share one client, and must finish although two more are stopped or
    killed.
    """
    client = pbft.Client(timeout=120)
    count(client, "parent", 1)
    victims = [fork(lambda i=i: count(client, f"victim-{i}", 10**6)) for i in range(2)]
    try:
        while not client.get("victim-0") or not client.get("victim-1"):
            time.sleep(0.01)
        os.kill(victims[0], signal.SIGSTOP)
        os.kill(victims[1], signal.SIGKILL)
        pids = [fork(lambda i=i: count(client, f"worker-{i}", 5)) for i in range(50)]
        count(client, "parent", 5)
        assert [os.waitpid(pid, 0)[1] for pid in pids] == [0] * 50
    finally:
        os.kill(victims[0], signal.SIGKILL)


def limit():
    clients = [pbft.Client(timeout=120) for _ in range(128)]
    count(clients[-1], "last", 1)
    try:
        pbft.Client()
        raise AssertionError("a key has 129 users")
    except pbft.Error as err:
        assert "128 clients" in str(err)
    clients.pop().close()
    count(pbft.Client(timeout=120), "next", 1)


def application():
    """Run a few operations for each line of standard input, and then print the line's number."""
    client = pbft.Client(timeout=120)
    for number, _ in enumerate(sys.stdin, 1):
        count(client, f"application-{client.id}", 2)
        print(number, flush=True)


globals()[sys.argv[1]]()
