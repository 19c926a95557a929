#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""A service: an operation is a name, and its result how often that has been sent."""
from struct import pack, unpack_from
from sys import stdin, stdout


def take() -> bytes:
    """Return the next frame: a letter, and what belongs to it."""
    stdout.flush()
    size = stdin.buffer.read(4)
    return stdin.buffer.read(*unpack_from("<I", size)) if size else b""


def tell(frame: bytes) -> None:
    """Send a frame."""
    stdout.buffer.write(pack("<I", len(frame)) + frame)


take()                                  # hello
tell(b"h" + pack("<I", 1) + b"counter")
while batch := take():
    at = 17                             # behind the letter, the batch's number and its time
    while at < len(batch):
        client, size = unpack_from("<II", batch, at)
        name = batch[at + 8:at + 8 + size]
        at += 8 + size
        tell(b"g" + name)               # get: the answer is V, 0 or 1, and the value
        count = b"%d" % (int(take()[2:] or 0) + 1)
        tell(b"p" + pack("<I", len(name)) + name + count)
        tell(b"=\0" + count)            # done, and the result
