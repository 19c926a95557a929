#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""A counter service. Each operation names a counter, increments it, and returns its new value."""
from struct import pack, unpack_from
from sys import stdin, stdout


def ask(*frames: bytes) -> bytes:
    """Send frames to pbftd, and return its next frame: a type letter followed by the payload."""
    stdout.buffer.writelines(pack("<I", len(frame)) + frame for frame in frames)
    stdout.flush()
    return stdin.buffer.read(int.from_bytes(stdin.buffer.read(4), "little"))


ask()                                   # read pbftd's hello frame
owed = [b"h" + pack("<I", 1) + b"counter"]
while batch := ask(*owed):
    at, owed = 17, []                   # skip the type letter, batch number and timestamp
    while at < len(batch):
        client, size = unpack_from("<II", batch, at)
        name, at = batch[at + 8:at + 8 + size], at + 8 + size
        old = ask(*owed, b"g" + name)[2:]       # get; the reply is V, a found flag, and the value
        count = b"%d" % (int(old or 0) + 1)
        put = b"p" + pack("<I", len(name)) + name + count
        owed = [put, b"=\0" + count]    # the result frame; status 0 means success
