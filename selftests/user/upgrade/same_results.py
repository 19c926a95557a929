# SPDX-License-Identifier: GPL-2.0
"""same_results.py OLD NEW SEED CASE [VERSION]: give two builds of execute-log.c one log, and
compare them. VERSION is the cluster version that is enabled first.
"""
import subprocess
import sys
import tempfile
from collections import Counter
from struct import pack, unpack

from random_ops import REQUESTS, SPARSE, Operations, delete, put, string, txn

VOTER_IDS = 0x7ffd0000 + 64  # pbft_limit_id() of the first epoch
NO_ANSWER = b"\xff"
KEYS_MAX = 16384
TICK_TIME_BITS = 44
TOO_MANY_KEYS, NO_SPACE, LEASE_FULL = 6, 11, 15


class Store:
    def __init__(self, program: str, *options: str) -> None:
        self.process = subprocess.Popen([program, tempfile.mkdtemp(dir="."), *options],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def send(self, kind: bytes, data: bytes = b"", client: int = 0, number: int = 0) -> None:
        assert self.process.stdin
        self.process.stdin.write(pack("=cIIQ", kind, client, len(data), number) + data)
        self.process.stdin.flush()

    def answer(self) -> bytes:
        """Return the status and the result."""
        assert self.process.stdout
        return self.process.stdout.read(1 + unpack("=I", self.process.stdout.read(4))[0])


class Pair:
    def __init__(self, service: str) -> None:
        self.old, self.new = (Store(program, service) for program in sys.argv[1:3])
        self.ops = Operations(int(sys.argv[3]))
        self.plain = 0.2 if service == "mvcc" else 0.9
        self.sent: Counter[int] = Counter()
        self.succeeded: set[int] = set()
        self.clock = self.phase = self.reads = 0
        self.version = int(sys.argv[5]) if sys.argv[5:] else 0
        # The daemon's rules cannot execute the batches that lead to its lowest version.
        if sys.argv[2].endswith("execute-log"):
            self.send(b"v", number=self.version)
        assert self.change("").endswith(b"\1\0"), "the bootstrap is refused"
        if self.version:
            self.votes(b"cv", self.version)
        # Three offers make the next version active, as in the last moment of an upgrade.
        self.votes(b"cv", max(3, self.version + 1), 3)

    def send(self, kind: bytes, data: bytes = b"", client: int = 0, number: int = 0) -> None:
        for store in self.old, self.new:
            store.send(kind, data, client, number)

    def compare(self, op: bytes) -> bytes:
        old, new = self.old.answer(), self.new.answer()
        # Whether a read must be ordered is a replica's own decision.
        if NO_ANSWER in (old, new):
            return NO_ANSWER
        if old != new:
            at = next(i for i in range(len(old) + 1) if old[i:i + 1] != new[i:i + 1])
            sys.exit(f"batch {self.ops.batch}: the releases differ at byte {at}, "
                     f"for these {len(op)} bytes: {op[:200]!r}\n"
                     f"old, of {len(old)}: {old[at:at + 40]!r}\n"
                     f"new, of {len(new)}: {new[at:at + 40]!r}")
        if op[0] == 8 and new.startswith(b"\0\x08\0"):
            self.succeeded.add(op[1])
        return new

    def execute(self, requests: list[tuple[int, bytes]]) -> list[bytes]:
        for client, op in requests:
            self.sent[client] += 1
            self.send(b"q", op, client, self.sent[client])
        self.send(b"x", number=(1800000000 + self.ops.batch) * 10**9)
        results = [self.compare(op) for _, op in requests]
        if self.ops.batch % 16 == 0:
            self.compare_states()
        self.ops.batch += 1
        return results

    def compare_states(self) -> None:
        self.send(b"d")
        self.compare(b"the state digest")

    def call(self, op: bytes) -> bytes:
        return self.execute([(100, op)])[0]

    def request(self, request: bytes) -> int:
        """Return the request's result code."""
        return self.call(REQUESTS + request)[7]

    def read(self, op: bytes) -> bytes:
        self.send(b"r", op, 101)
        result = self.compare(op)
        self.reads += result != NO_ANSWER
        return result

    def change(self, steps: str) -> bytes:
        self.new.send(b"m", steps.encode())
        return self.call(self.new.answer()[1:])

    def votes(self, kind: bytes, value: int, voters: int = 4) -> list[bytes]:
        return self.execute([(VOTER_IDS + n, b"\0pbft" + kind + pack("<Bq", 1, value))
                             for n in range(voters)])

    def tick(self) -> None:
        result = self.votes(b"tk", self.phase << TICK_TIME_BITS | self.clock + 600)[-1]
        self.clock, self.phase = (int.from_bytes(result[at:at + 8], "little") for at in (1, 9))

    def step(self) -> None:
        ops = self.ops
        ops.revision = int.from_bytes(self.read(b"\x08\x0b" + bytes(8))[3:11], "little") or 1
        kind = ops.randrange(40)
        if kind < 8:
            self.tick()
        elif kind == 8:
            self.votes(b"cp", ops.past())
        elif kind == 9:
            self.change(ops.choice(["allow r write k", "allow r read * assign 101 r",
                                    "disallow r k", "assign 101 all", "assign 100 r",
                                    "share r 5"]))
            self.call(b"\0pbftop\1\5" + bytes(36))
        elif kind == 10:
            self.execute([(101, op) for op in ops.upload()])
        else:
            self.execute([(ops.choice([100, 101]),
                           ops.packed(self.plain) if ops.random() < 0.1 else ops.single(self.plain))
                          for _ in range(ops.randint(1, 12))])
        for _ in range(3):
            self.read(ops.single(self.plain))

    def run(self, steps: int) -> None:
        for _ in range(steps):
            self.step()
        self.compare_states()

    def fill(self, lease: int) -> None:
        for first in range(0, KEYS_MAX, 128):
            assert not self.request(txn([], [put(b"B%05d" % n, b"v", lease)
                                             for n in range(first, first + 128)], []))


def mixed(pair: Pair) -> None:
    pair.run(1000)
    pair.send(b"s")
    pair.run(500)
    assert pair.ops.revision > (10**12 if pair.version else 10**15) and pair.clock > 20000
    bulk = pair.version >= 5
    known = {*range(5, 12), *range(16, 25 if bulk else 22)}
    assert {opcode & ~SPARSE for opcode in pair.succeeded} == known, pair.succeeded
    assert any(opcode & SPARSE for opcode in pair.succeeded) == bulk, pair.succeeded


def full(pair: Pair) -> None:
    pair.votes(b"lm", 1 << 20)
    assert any(pair.request(put(b"F", bytes(20000))) == NO_SPACE for _ in range(3000))
    pair.run(500)


def large(pair: Pair) -> None:
    everything = string(b"B") + string(b"C")
    pair.call(b"\x08\x06" + pack("<qq", 77, 2))
    pair.fill(77)
    assert pair.request(put(b"Bx", lease=77)) == LEASE_FULL
    assert not pair.request(put(b"Bx"))
    assert pair.request(delete(b"B", b"C")) == TOO_MANY_KEYS
    halves = [delete(b"B", b"B1"), delete(b"B1", b"C", 4)]
    assert pair.request(txn([], halves, [])) == TOO_MANY_KEYS
    pages = [b"\x08\x09" + pack("<qB", 77, 1) + string(b""),
             b"\5" + string(b"B") + string(b"") + pack("<I", 100000),
             *(REQUESTS + bytes([1, flags]) + everything + bytes(12) for flags in (0, 1, 2, 64)),
             *(b"\x08\x15\x84" + pack("<qIqq", start, 0, 0, 0) + keys
               for start in (2, 131) for keys in (everything, string(b"x") + string(b"")))]
    # The first round sees the keys, and the second their expiry. Each spends the batch's budget.
    for _ in range(2):
        pair.execute([(client, op) for client in (100, 101) for op in pages * 3])
        for op in pages:
            pair.read(op)
        for _ in range(6):
            pair.tick()
    # More leases fall due than one tick revokes.
    for n in range(40):
        pair.execute([(100, b"\x08\x06" + pack("<qq", 0, 2 + n % 2))] * 60)
    pair.fill(0)
    assert not pair.request(delete(b"B", b"Bx", 4))
    pair.ops.keys += [b"B", b"B08000"]
    pair.run(100)


def deferred(pair: Pair) -> None:
    pair.call(b"\x08\x06" + pack("<qq", 77, 3600))
    pair.fill(77)
    assert not pair.request(put(b"Bx", lease=77))
    assert any(not pair.request(delete(b"B", b"C")) for _ in range(5))
    poll = pack("<qIqq", 2, 0, 0, 0) + string(b"B") + string(b"C")
    for _ in range(8):
        pair.tick()
        for op in (b"\x08\x09" + pack("<qB", 77, 1) + string(b""), b"\x08\x15\x80" + poll,
                   b"\x08\x15\xc0" + poll, b"\x08\x07" + pack("<q", 77)):
            pair.read(op)
            pair.call(op)
    pair.ops.keys += [b"B", b"B08000"]
    pair.run(100)


def commands(pair: Pair) -> None:
    """Redis commands leave more dead data than an operation removes, also in a full store."""
    def pipeline(lines: list[bytes]) -> bytes:
        return b"\7" + bytes(5) + b"".join(
            pack("<I", len(words)) + b"".join(map(string, words))
            for words in map(bytes.split, lines))

    ops = pair.ops
    pair.votes(b"lm", 1 << 20)
    forms = [b"SET s%d " + b"x" * 500 + b" PX 1", b"HSET h f%d " + b"x" * 500, b"RPUSH l%d a b",
             b"PEXPIRE l%d 1", b"DEL h l%d", b"INFO %d", b"PERSIST s%d",
             b"HSET t%d a 1 a 2", b"HGETALL t%d", b"WATCH h s%d", b"KEYS %d *", b"FLUSHALL s99%d",
             b"SET s%d 1 EX 1 EX 2", b"LINDEX l%d x", b"TTL s%d"]
    for _ in range(600):
        form = ops.choices(forms, [18, 6] + [2] * 5 + [1] * 8)[0]
        op = pipeline([form % ops.randrange(9999) for _ in range(ops.randint(1, 100))])
        pair.call(op)
        pair.read(op)
        pair.votes(b"sw", 0, 1)
    pair.compare_states()


def switched(pair: Pair) -> None:
    pair.votes(b"cv", 3)
    pair.run(10)


def main() -> None:
    case, service = {
        "mixed": (mixed, "mvcc"), "full": (full, "mvcc"), "large": (large, "mvcc"),
        "kv": (lambda pair: pair.run(300), "kv"), "redis": (lambda pair: pair.run(300), "redis"),
        "commands": (commands, "redis"), "deferred": (deferred, "mvcc"),
        "switched": (switched, "mvcc")}[sys.argv[4]]
    pair = Pair(service)
    case(pair)
    print(f"# {sum(pair.sent.values())} requests and {pair.reads} reads have equal results")
    for store in pair.old, pair.new:
        store.process.communicate()
        assert not store.process.returncode


main()
