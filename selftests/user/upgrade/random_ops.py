# SPDX-License-Identifier: GPL-2.0
"""Random operations of mvcc and of the plain store, with a bias towards their limits."""
import random
from struct import pack
from typing import Callable

OP_MAX = 61440
PIECE = 56 * 1024
SPARSE = 32
REQUESTS = b"\x08\x10"


def string(data: bytes) -> bytes:
    return pack("<I", len(data)) + data


def put(key: bytes, value: bytes = b"", lease: int = 0, flags: int = 0) -> bytes:
    return bytes([2, flags]) + string(key) + string(value) + pack("<q", lease)


def delete(key: bytes, end: bytes, flags: int = 0) -> bytes:
    return bytes([3, flags]) + string(key) + string(end)


def txn(*lists: list[bytes]) -> bytes:
    return b"\4\0" + b"".join(bytes([len(entries)]) + b"".join(entries) for entries in lists)


class Operations(random.Random):
    """The caller keeps revision and batch up to date, and may add to keys."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.revision = self.batch = 1
        self.keys = [b"a", b"a\0", b"a\xff", b"z", b"\xff"] + [b"k%d" % n for n in range(20)]

    def often(self, usual: int, *others: int) -> int:
        return usual if self.random() < 0.7 else self.choice(others)

    def key(self) -> bytes:
        if self.random() < 0.8:
            return self.choice(self.keys)
        size = self.choice([0, 255, 256, 498, 499, 499, 499, 500, 500, 501, 975, 2048, 4096])
        return self.choice([b"l", b"l", b"\xff"]) * size + self.choice([b"", b"\0", b"l", b"\xff"])

    def value(self) -> bytes:
        return bytes([self.randrange(3)]) * self.often(1, 0, 100, 100, 3000, self.randrange(30000))

    def range(self) -> bytes:
        low, high = sorted([self.key(), self.key()])
        return b"".join(map(string, self.choice(
            [(low, b""), (high, b""), (low, high), (low, high), (high, low), (low, b"\0")])))

    def past(self) -> int:
        return self.often(max(1, self.revision - self.randrange(30)), 0, 1, -1, self.revision + 1,
                          self.revision + 2, self.randint(1, self.revision))

    def position(self) -> bytes:
        return pack("<qI", self.past(), self.often(0, 1, 2, 2000))

    def lease(self) -> int:
        return self.randrange(-1, 6)

    def comparison(self) -> bytes:
        field = self.randint(1, 5)
        return bytes([field, self.randrange(4)]) + self.range() + (
            string(self.value()) if field == 4 else pack("<q", self.often(0, 1, self.past())))

    def request(self, depth: int = 0) -> bytes:
        kind = self.randrange(10 if depth < 3 else 8)
        if kind < 2:
            return bytes([1, self.often(0, 1, 2, 64, 65)]) + self.range() + pack(
                "<qI", self.often(0, self.past()), self.often(0, 1, 5, 5000))
        if kind < 7:
            return put(self.key(), self.value(), self.often(0, self.lease()),
                       self.often(0, 4, 8, 20))
        if kind < 8:
            return bytes([3, self.often(0, 4)]) + self.range()
        return txn([self.comparison() for _ in range(self.randrange(3))],
                   *([self.request(depth + 1) for _ in range(self.randrange(3))] for _ in "12"))

    def mvcc(self) -> bytes:
        fields: dict[int, Callable[[], bytes]] = {
            5: lambda: pack("<q", self.past() - self.often(200, 0)),
            6: lambda: pack("<qq", self.lease(), self.often(2, 0, 60, -1, 9000000001)),
            7: lambda: pack("<q", self.lease()),
            8: lambda: pack("<q", self.lease()),
            9: lambda: pack("<qB", self.lease(), self.often(1, 0)) + string(
                self.choice([b"", self.key()])),
            10: lambda: string(self.choice([b"", pack(">q", self.lease()), self.key()])),
            11: lambda: pack("<q", self.past()),
            16: lambda: b"".join(self.request() for _ in range(self.often(1, 2, 5))),
            17: lambda: pack("<BI", self.randrange(5), self.often(0, PIECE)) + string(
                self.request()),
            18: lambda: pack("<BI", self.randrange(5), self.often(21, 0, PIECE)),
            19: lambda: self.position() + pack(
                "<BI", self.often(0, 1, 2, 64), self.often(0, 3)) + self.range(),
            20: lambda: self.position() + bytes([self.often(0, 1, 2)]),
            21: lambda: bytes([self.choice([0, 4, 128, 132])]) + self.position() + pack(
                "<qq", self.past(), self.often(self.batch, 0, self.batch + 1)) + self.range(),
            22: lambda: pack("<II", 0, 100) + self.position(),
            23: lambda: pack("<q", self.past()) + self.range(),
            24: lambda: string(b"\x08" + pack("<q", self.lease())),
        }
        opcode = self.choice([*fields, 6, 21, *[16] * 15])
        return bytes([8, opcode + self.often(0, 0, 0, 0, SPARSE)]) + fields[opcode]()

    def plain(self) -> bytes:
        key, value = string(self.key()), string(self.value())
        return self.choice([
            b"\1" + key + value, b"\1" + key + value, b"\2" + key, b"\3" + key,
            b"\4" + key + b"\0" + value, b"\4" + key + b"\1" + string(self.value()) + value,
            b"\5" + string(self.key()[:self.often(1, 0, 256)]) + self.choice([string(b""), key]) +
            pack("<I", self.often(100000, 0, 2)),
            b"\6" + pack("<I", self.often(5, 40000, OP_MAX)) + value])

    def damage(self, op: bytes) -> bytes:
        at = self.randrange(min(len(op), self.choice([4, OP_MAX])))
        return self.choice([b"\x09" + op[1:], b"\x09" + op[1:], op[:at + 1],
                            op + bytes(self.choice([1, 8])),
                            op[:at] + bytes([op[at] ^ 1 << self.randrange(8)]) + op[at + 1:]])

    def single(self, plain: float) -> bytes:
        op = self.plain() if self.random() < plain else self.mvcc()
        return (self.damage(op) if self.random() < 0.12 else op)[:OP_MAX]

    def packed(self, plain: float) -> bytes:
        ops = [self.single(plain) for _ in range(self.randint(1, 8))]
        return (b"\0pbftpk\1" + bytes([self.randrange(64), len(ops)]) +
                b"".join(pack("<H", len(op)) + op for op in ops))[:OP_MAX]

    def upload(self) -> list[bytes]:
        data = put(self.key(), bytes(self.choice([10, PIECE, PIECE + 1, 60417, 150000])))
        return [b"\x08\x11" + pack("<BI", 0, at) + string(data[at:at + PIECE])
                for at in range(0, len(data), PIECE)] + [
                    pack("<BBBI", self.often(8, 9), 18, 0, len(data))]
