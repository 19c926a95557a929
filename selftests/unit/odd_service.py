#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""A service for unit-service. An operation is a list of commands, some of which misbehave."""
import os
import sys
import time
from struct import pack, unpack_from

if sys.argv[1:2] == ["mute"]:
    time.sleep(60)
hello = pack("<I", int(sys.argv[2])) + sys.argv[1].encode()
late = False                            # if set, results are not flushed before the next read


def take() -> bytes:
    """Read the next frame from the daemon, and return its type letter followed by its payload."""
    sys.stdout.flush()
    size = sys.stdin.buffer.read(4)
    return sys.stdin.buffer.read(*unpack_from("<I", size)) if size else b""


def send(frame: bytes) -> None:
    """Send a frame to the daemon."""
    sys.stdout.buffer.write(pack("<I", len(frame)) + frame)


def put(key: bytes, value: bytes) -> None:
    """Store a value."""
    send(b"p" + pack("<I", len(key)) + key + value)


def step(what: str, args: list[str]) -> bytes:
    """Run an allowed command, and return what it adds to the result."""
    arg = [a.encode() for a in args] + [b"", b""]
    if what == "put":
        put(arg[0], arg[1])
    elif what == "large":               # arguments: the key, and the size of the value
        put(arg[0], bytes(int(args[1])))
    elif what == "many":                # arguments: the number of keys, and the size of each value
        for i in range(int(args[0])):
            put(b"many%d" % i, bytes(int(args[1])))
    elif what == "del":
        send(b"d" + arg[0])
    elif what == "get":
        send(b"g" + arg[0])
        return take()[1:].replace(b"\0", b"-").replace(b"\1", b"+")
    elif what == "next":                # arguments: the key prefix, and the key to start from
        send(b"n" + pack("<I", len(arg[0])) + arg[0] + arg[1])
        return take()[1:].replace(b"\0", b"-").replace(b"\1", b"+")
    elif what == "long":
        return bytes(int(args[0]))
    elif what == "who":
        return b"%d@%d" % (client, now)
    else:
        odd(what)
    return b""


def odd(what: str) -> None:
    """Violate the service protocol."""
    if what == "exit":
        sys.exit(3)
    elif what == "abort":
        os.abort()
    elif what == "hang":
        time.sleep(60)
    elif what == "ask":
        while True:
            step("get", ["a"])
    elif what == "close":
        os.close(1)
        time.sleep(60)
    elif what == "print":
        print("hello, world")
        take()
    elif what == "eat":
        bytes(2 << 30)
    else:                               # any other command is a raw frame in hex
        send(bytes.fromhex(what))
        take()


take()
send(b"h" + hello)
while batch := take():
    now, at = unpack_from("<Q", batch, 9)[0], 17
    while at < len(batch):
        client, length = unpack_from("<II", batch, at)
        text = batch[at + 8:at + 8 + length].decode()
        at += 8 + length
        result, status = b"", b"\0"
        for command in text.split(";"):
            word, *rest = command.split()
            if word == "refuse":
                status = b"\1"
            elif word == "late":
                late = True
            else:
                result += step(word, rest)
        send(b"=" + status + result)
        if not late:
            # Flush each result, so that the daemon can tell which operation caused a crash.
            sys.stdout.flush()
