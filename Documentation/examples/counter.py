#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""A service: an operation is a name, and its result how often that has been sent."""
from struct import pack, unpack_from
from sys import stdin, stdout


def ask(*frames: bytes) -> bytes:
    """Send frames, and return the next one that comes: a letter, and what belongs to it."""
    stdout.buffer.writelines(pack("<I", len(frame)) + frame for frame in frames)
    stdout.flush()
    return stdin.buffer.read(int.from_bytes(stdin.buffer.read(4), "little"))


ask()                                   # hello
owed = [b"h" + pack("<I", 1) + b"counter"]
while batch := ask(*owed):
    at, owed = 17, []                   # behind the letter, the batch's number and its time
    while at < len(batch):
        client, size = unpack_from("<II", batch, at)
        name, at = batch[at + 8:at + 8 + size], at + 8 + size
        old = ask(*owed, b"g" + name)[2:]       # get: the answer is V, 0 or 1, and the value
        count = b"%d" % (int(old or 0) + 1)
        put = b"p" + pack("<I", len(name)) + name + count
        owed = [put, b"=\0" + count]    # done, and the result
