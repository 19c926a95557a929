# SPDX-License-Identifier: GPL-2.0
"""Count what clients ask of a cluster, from the plaintext datagrams on the loopback interface.

Each operation counts once, by its client, session and number, however often it is repeated and
however many replicas answer it. The daemons' own operations do not count. The offsets are those of
Documentation/develop/wire-format.rst.
"""
import ctypes
import mmap
import socket
import struct
from collections.abc import Iterator
from typing import NamedTuple

REQUEST, REPLY, FRAGMENT, READ, READ_REPLY = 1, 2, 20, 24, 25
HEADER, FRAGMENT_HEAD, IP_AND_UDP = 48, 24, 28
FIRST_DAEMON = 0x7ffd0000       # PBFT_LIMIT_IDS, the lowest client id that the daemons use
OVERHEAD = 64                   # bytes that are added for each operation, so that none is free

ETH_P_ALL, SO_ATTACH_FILTER = 3, 26
SOL_PACKET, PACKET_RX_RING, PACKET_STATISTICS, PACKET_VERSION, TPACKET_V2 = 263, 5, 6, 10, 1
FRAME, FRAMES, BLOCK = 512, 32768, 4096

LOAD_WORD, LOAD_BYTE, IF_EQUAL, RETURN = 0x20, 0x30, 0x15, 0x06
PACKET_TYPE = 0xfffff004
# Keep each of the four messages, or its first fragment, as it is sent. A jump skips so many rows.
FILTER = [
    (LOAD_WORD, 0, 0, PACKET_TYPE), (IF_EQUAL, 0, 12, socket.PACKET_OUTGOING),
    (LOAD_BYTE, 0, 0, 9), (IF_EQUAL, 0, 10, socket.IPPROTO_UDP),
    (LOAD_WORD, 0, 0, IP_AND_UDP), (IF_EQUAL, 0, 8, int.from_bytes(b"PBFT", "big")),
    (LOAD_BYTE, 0, 0, IP_AND_UDP + 5),
    (IF_EQUAL, 7, 0, REQUEST), (IF_EQUAL, 6, 0, REPLY),
    (IF_EQUAL, 5, 0, READ), (IF_EQUAL, 4, 0, READ_REPLY), (IF_EQUAL, 0, 2, FRAGMENT),
    (LOAD_WORD, 0, 0, IP_AND_UDP + HEADER + 12), (IF_EQUAL, 1, 0, 0),
    (RETURN, 0, 0, 0), (RETURN, 0, 0, FRAME),
]


class Cost(NamedTuple):
    batches: int    # those that contain the ordered operations
    ordered: int
    bytes: int      # of all operations and their results, ordered or not


class Operation(NamedTuple):
    ordered: bool
    client: int
    session: int
    number: int


class Meter:
    """The kernel fills a ring, which unlike a socket's buffer does not depend on any sysctl."""

    def __init__(self) -> None:
        self.tap = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
        code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *row) for row in FILTER))
        self.tap.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER,
                            struct.pack("HP", len(FILTER), ctypes.addressof(code)))
        self.tap.setsockopt(SOL_PACKET, PACKET_VERSION, TPACKET_V2)
        self.tap.setsockopt(SOL_PACKET, PACKET_RX_RING,
                            struct.pack("4I", BLOCK, FRAMES * FRAME // BLOCK, FRAME, FRAMES))
        self.ring = mmap.mmap(self.tap.fileno(), FRAMES * FRAME)
        self.tap.bind(("lo", ETH_P_ALL))
        self.at = 0
        self.known: set[Operation] = set()

    def messages(self) -> Iterator[bytes]:
        while self.ring[self.at] & 1:
            length, start = struct.unpack_from("I2xH", self.ring, self.at + 8)
            datagram = self.ring[self.at + start + IP_AND_UDP:self.at + start + length]
            self.ring[self.at:self.at + 4] = bytes(4)
            self.at = (self.at + FRAME) % len(self.ring)
            yield datagram[HEADER + FRAGMENT_HEAD:] if datagram[5] == FRAGMENT else datagram

    def take(self) -> Cost:
        """Return the cost of the operations that were first sent since the last call."""
        sent: dict[Operation, int] = {}
        results: dict[Operation, int] = {}
        batches: dict[Operation, int] = {}
        for message in self.messages():
            kind, sender, seq = struct.unpack_from("<5xB6xI24xQ", message)
            if kind in (REQUEST, READ):
                session, length = struct.unpack_from("<Q4xI", message, HEADER)
                operation = Operation(kind == REQUEST, sender, session, seq)
                if sender < FIRST_DAEMON and operation not in self.known:
                    self.known.add(operation)
                    sent[operation] = OVERHEAD + length
            elif kind in (REPLY, READ_REPLY):
                client, session, number, length = struct.unpack_from("<I4xQQ36xI", message, HEADER)
                operation = Operation(kind == REPLY, client, session, number)
                if operation in sent:
                    results[operation] = max(length, results.get(operation, 0))
                    if operation.ordered:
                        batches[operation] = seq
        return Cost(len(set(batches.values())), sum(operation.ordered for operation in sent),
                    sum(sent.values()) + sum(results.values()))

    def has_dropped(self) -> bool:
        """Has the ring been full since the last call?"""
        return bool(struct.unpack("II", self.tap.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))[1])
