#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""Recompute the worked example in Documentation/develop/wire-format.rst.

usage: wire_example.py FILE: check that the file contains this example
       wire_example.py: print it
"""
import hmac
import struct
import sys

import wire_client as wire

BASE = b'\x09' + bytes(31)


def example() -> list[tuple[str, bytes]]:
    own, other = bytes(range(32)), bytes(range(32, 64))
    public, peer = wire.x25519(own, BASE), wire.x25519(other, BASE)
    shared = wire.x25519(own, peer)
    key = hmac.digest(shared, struct.pack(
        '<16sQIIIB3x', b'pbft pair key v1', 0x1122334455667788, 1, 100, 0, 0) +
        public + peer, 'sha256')
    hello = wire.HEADER.pack(
        wire.MAGIC, wire.VERSION, wire.HELLO, 0, 0, 56, 100,
        0x1122334455667788, 1, 0, 0, 1) + struct.pack('<Q', 1700000000 * 10**9)
    return [('private', own), ('public', public), ('replica', peer),
            ('shared', shared), ('key', key), ('HELLO', hello),
            ('siphash128', wire.mac('siphash128', key, hello)),
            ('hmac(sha256)', wire.mac('hmac(sha256)', key, hello))]


def text() -> str:
    """Return the example as the page prints it: indented hex, with 32 bytes on each line."""
    lines = []
    for name, data in example():
        for at in range(0, len(data), 32):
            lines.append(f'    {"" if at else name:<13}'
                         f'{data[at:at + 32].hex()}\n')
    return ''.join(lines)


if __name__ == '__main__':
    if len(sys.argv) == 1:
        print(text(), end='')
    else:
        with open(sys.argv[1], encoding='utf-8') as page:
            sys.exit(text() not in page.read())
