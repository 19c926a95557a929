# SPDX-License-Identifier: GPL-2.0
"""Clients that send garbage or never read must not disturb a well-behaved client."""
import os
import random
import socket
import sys
import time
from typing import Callable

PATH = sys.argv[1]
SEED = int(os.environ.get("SEED", random.randrange(1 << 32)))


def connect() -> socket.socket:
    s = socket.socket(socket.AF_UNIX)
    s.settimeout(20)
    s.connect(PATH)
    return s


def until_closed(s: socket.socket) -> bytes:
    data = b""
    try:
        while part := s.recv(65536):
            data += part
    except ConnectionResetError:  # the gateway has closed with some of our data unread
        pass
    return data


def refused(data: bytes, why: bytes) -> bool:
    with connect() as s:
        s.sendall(data)
        return why in until_closed(s)


def gigabyte() -> bool:
    return refused(b"*2\r\n$3\r\nGET\r\n$1073741824\r\n", b"error: invalid bulk length") and \
        refused(b"*1073741824\r\n", b"error: invalid multibulk length")


def large() -> bool:
    """A command above our limit but below Redis' gets an error, and the next one works."""
    with connect() as s:
        s.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$10000000\r\n" + bytes(10000000))
        s.sendall(b"\r\nPING\r\nQUIT\r\n")
        return until_closed(s) == b"-ERR a command has at most 60 KiB\r\n+PONG\r\n+OK\r\n"


def browser() -> bool:
    return refused(b"POST / HTTP/1.1\r\nHost: here\r\n\r\nSET from-web 1\r\n", b"")


def garbage() -> bool:
    rng = random.Random(SEED)
    print(f"# SEED={SEED}")
    for _ in range(300):
        with connect() as s:
            s.sendall(rng.choice((b"*1\r\n", b"*3\r\n$3\r\nSET\r\n", b"")))
            s.sendall(rng.randbytes(rng.randrange(9000)))
            s.shutdown(socket.SHUT_WR)
            until_closed(s)
    return True


def cut() -> bool:
    """Commands sent before the connection closes are executed, even if nobody reads the reply."""
    with connect() as s:
        s.sendall(b"SET cut 1\r\nGET cut\r\nGET cu")
        s.shutdown(socket.SHUT_WR)
        return until_closed(s) == b"+OK\r\n$1\r\n1\r\n"


def deaf(held: list[socket.socket]) -> bool:
    """Request much data and read none of it."""
    for _ in range(20):
        s = connect()
        s.setblocking(False)
        held.append(s)
        try:
            for _ in range(100):
                s.send(b"ECHO " + b"x" * 10000 + b"\r\n")
        except BlockingIOError:
            pass
    return True


def main() -> int:
    held: list[socket.socket] = []
    good = True
    other = connect()
    tests: list[tuple[str, Callable[[], bool]]] = [
        ("a gigabyte is announced", gigabyte), ("a command is too large", large),
        ("a web page sends a form", browser), ("random bytes", garbage),
        ("the end comes in the middle of a command", cut), ("nobody reads", lambda: deaf(held)),
    ]
    for n, (name, test) in enumerate(tests):
        begin = time.monotonic()
        fine = test()
        other.sendall(b"INCR others\r\nEXISTS from-web\r\n")
        want = b":%d\r\n:0\r\n" % (n + 1)
        data = b""
        while len(data) < len(want):
            data += other.recv(100)
        took = time.monotonic() - begin
        print(f"# {took:.1f} s, {name}: {'as it should be' if fine else 'wrong'};",
              "others notice nothing" if data == want else f"others get {data!r}")
        good = good and fine and data == want
    return 0 if good else 1


sys.exit(main())
