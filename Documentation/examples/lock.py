#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""A service: locks that end by themselves, each with a token that is higher than all before it.

lock NAME SECONDS        take it: the result is the token. What the lock protects should refuse a
                         lower token than it has seen, because a holder may miss the lock's end.
lock NAME SECONDS TOKEN  extend it. The token names the holder, because jobs may share a client id.
unlock NAME TOKEN        give it back
"""
from re import fullmatch
from struct import pack, unpack_from
from sys import stdin, stdout


def take() -> bytes:
    """Return the next frame: a letter, and what belongs to it."""
    stdout.flush()
    size = stdin.buffer.read(4)
    return stdin.buffer.read(*unpack_from("<I", size)) if size else b""


def send(frame: bytes) -> None:
    """Send a frame."""
    stdout.buffer.write(pack("<I", len(frame)) + frame)


def execute(text: bytes, client: int, time: int) -> bytes:
    """Return 0 or 1, done or refused, and the result. Clients send what they like."""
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


take()                                  # hello
send(b"h" + pack("<I", 1) + b"lock")
while batch := take():
    now, at = unpack_from("<Q", batch, 9)[0], 17
    while at < len(batch):
        sender, length = unpack_from("<II", batch, at)
        send(b"=" + execute(batch[at + 8:at + 8 + length], sender, now))
        at += 8 + length
