#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""A lock service with expiry. Each new holder of a lock gets a higher fencing token.

lock NAME SECONDS        acquire the lock, and return its token
lock NAME SECONDS TOKEN  extend the lock
unlock NAME TOKEN        release the lock

The token identifies the holder, because jobs may share a client id. A holder may not notice that
its lock has expired, so the protected resource should reject tokens below the highest it has seen.
"""
from re import fullmatch
from struct import pack, unpack_from
from sys import stdin, stdout


def take() -> bytes:
    """Read the next frame from pbftd, and return its type letter followed by its payload."""
    stdout.flush()
    size = stdin.buffer.read(4)
    return stdin.buffer.read(*unpack_from("<I", size)) if size else b""


def send(frame: bytes) -> None:
    """Send a frame."""
    stdout.buffer.write(pack("<I", len(frame)) + frame)


def execute(text: bytes, client: int, time: int) -> bytes:
    """Execute an untrusted operation. Return a status byte (0 done, 1 refused) and the result."""
    words = fullmatch(rb"(lock|unlock) ([!-~]{1,200}) ([0-9]{1,9})(?: ([0-9]{1,9}))?", text)
    if not words or words[1] == b"unlock" and words[4]:
        return b"\1lock NAME SECONDS [TOKEN], or unlock NAME TOKEN"
    what, name, number = words[1], words[2], int(words[3])
    shown = words[4] if what == b"lock" else words[3]
    send(b"g" + name)
    token, owner, until = map(int, take()[2:].split() or (0, 0, 0))
    ours = until > time and owner == client and token == int(shown or 0)
    if shown and not ours:
        return b"\1it is not yours"
    if until > time and not ours:
        return b"\1client %d has it" % owner
    if what == b"lock":
        token += not ours
        until = time + number * 10**9
    else:
        until = 0
    send(b"p" + pack("<I", len(name)) + name + b"%d %d %d" % (token, client, until))
    return b"\0%d" % token


take()                                  # read pbftd's hello frame
send(b"h" + pack("<I", 1) + b"lock")
while batch := take():
    now, at = unpack_from("<Q", batch, 9)[0], 17
    while at < len(batch):
        sender, length = unpack_from("<II", batch, at)
        send(b"=" + execute(batch[at + 8:at + 8 + length], sender, now))
        at += 8 + length
