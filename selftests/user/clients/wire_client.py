#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""A client of the key-value store that shares no code with the others.

It is made from Documentation/develop/wire-format.rst and store.rst alone, and so
tests whether they are enough. It has one operation outstanding at a time.

usage: wire_client.py CLUSTERFILE ID KEYFILE COMMAND...
       put KEY VALUE | get KEY | del KEY | cas KEY OLD|- NEW | list PREFIX
"""
import base64
import hashlib
import hmac
import select
import socket
import struct
import sys
import time
from dataclasses import dataclass, field

MAGIC, VERSION = 0x54464250, 2
REQUEST, REPLY, FRAGMENT, HELLO, HELLO_ACK = 1, 2, 20, 22, 23
EXECUTED, STALE, OUT_OF_ORDER, REFUSED = range(4)
TENTATIVE, DIGEST_ONLY = 1, 2
HEADER = struct.Struct('<IBBBBIIQIIQQ')
ALL = 255


def x25519(private: bytes, public: bytes) -> bytes:
    """X25519 as in RFC 7748. It is not constant-time, so use it only for tests."""
    p = 2**255 - 19
    k = int.from_bytes(private, 'little') & ~7 & (2**255 - 1) | 2**254
    u = int.from_bytes(public, 'little') & (2**255 - 1)
    x2, z2, x3, z3 = 1, 0, u, 1
    for bit in range(254, -1, -1):
        one = k >> bit & 1
        if one:
            x2, z2, x3, z3 = x3, z3, x2, z2
        a, b, c, d = x2 + z2, x2 - z2, x3 + z3, x3 - z3
        aa, bb, da, cb = a * a, b * b, d * a, c * b
        e = aa - bb
        x3, z3 = (da + cb)**2 % p, u * (da - cb)**2 % p
        x2, z2 = aa * bb % p, e * (aa + 121665 * e) % p
        if one:
            x2, z2, x3, z3 = x3, z3, x2, z2
    return (x2 * pow(z2, p - 2, p) % p).to_bytes(32, 'little')


def siphash128(key: bytes, data: bytes) -> bytes:
    """SipHash-2-4 with 128 bits of output."""
    mask = 2**64 - 1
    k0, k1 = struct.unpack('<QQ', key[:16])
    v = [k0 ^ 0x736f6d6570736575, k1 ^ 0x646f72616e646f6d ^ 0xee,
         k0 ^ 0x6c7967656e657261, k1 ^ 0x7465646279746573]

    def rotate(x: int, bits: int) -> int:
        return (x << bits | x >> (64 - bits)) & mask

    def rounds(count: int) -> None:
        for _ in range(count):
            for a, b, c, d, r, s in ((0, 1, 2, 3, 13, 16),
                                     (2, 1, 0, 3, 17, 21)):
                v[a] = (v[a] + v[b]) & mask
                v[b] = rotate(v[b], r) ^ v[a]
                v[a] = rotate(v[a], 32)
                v[c] = (v[c] + v[d]) & mask
                v[d] = rotate(v[d], s) ^ v[c]

    tail = len(data) % 8
    data += bytes(7 - tail) + bytes([len(data) & 255])
    for (word,) in struct.iter_unpack('<Q', data):
        v[3] ^= word
        rounds(2)
        v[0] ^= word
    v[2] ^= 0xee
    rounds(4)
    low = v[0] ^ v[1] ^ v[2] ^ v[3]
    v[1] ^= 0xdd
    rounds(4)
    return struct.pack('<QQ', low, v[0] ^ v[1] ^ v[2] ^ v[3])


def mac(kind: str, key: bytes, data: bytes) -> bytes:
    if kind == 'siphash128':
        return siphash128(key, data)
    return hmac.digest(key, data, 'sha256')[:16]


def key_in(path: str) -> bytes:
    with open(path, encoding='ascii') as file:
        lines = [line.split('#')[0].strip() for line in file]
    return base64.b64decode(next(filter(None, lines)))


@dataclass
class Cluster:
    """The parts of the cluster file that a client needs."""
    settings: dict[str, str]
    endpoints: list[tuple[str, int]] = field(default_factory=list)
    keys: list[bytes] = field(default_factory=list)

    def __init__(self, path: str) -> None:
        sections: list[tuple[str, dict[str, str]]] = []
        with open(path, encoding='ascii') as file:
            for line in file:
                line = line.split('#')[0].strip()
                if line.startswith('['):
                    sections.append((line, {}))
                elif line:
                    name, value = line.split('=', 1)
                    sections[-1][1][name.strip()] = value.strip()
        self.settings = dict(sections[0][1])
        nodes = sorted((int(s['Id']), s) for name, s in sections
                       if name == '[Replica]')
        self.keys = [base64.b64decode(s['PublicKey']) for _, s in nodes]
        self.endpoints = [(s['Endpoint'].rsplit(':', 1)[0],
                           int(s['Endpoint'].rsplit(':', 1)[1]))
                          for _, s in nodes]
        self.id = int(self.settings['Id'], 0)
        self.epoch = int(self.settings.get('Epoch', '1'), 0)
        self.mac = self.settings.get('Mac', 'siphash128')
        self.mtu = int(self.settings.get('Mtu', '1400'))
        self.inline_max = int(self.settings.get('InlineMax', '1024'))
        self.read_only = self.settings.get('ReadOnly') == 'yes'
        self.turns = self.settings.get('Turn', '0') != '0'
        if self.settings.get('FaultModel') == 'crash' or any('Weight' in s for _, s in nodes):
            raise ValueError('this client knows neither FaultModel = crash nor Weight')
        self.n = len(nodes)
        self.f = int(self.settings.get('Faults', str((self.n - 1) // 3)))
        self.q = (self.n + self.f) // 2 + 1


@dataclass
class Reply:
    """One replica's latest reply to the operation."""
    at: float
    view: int
    seq: int
    status: int
    tentative: bool
    digest: bytes


class Client:
    """A client with one session at all replicas."""

    def __init__(self, cluster: Cluster, number: int, private: bytes) -> None:
        self.cluster, self.id = cluster, number
        self.public = x25519(private, b'\x09' + bytes(31))
        self.shared = [x25519(private, key) for key in cluster.keys]
        self.out = [self.pair_key(i, 0, True) for i in range(cluster.n)]
        self.back: dict[tuple[int, int], bytes] = {}
        self.parts: dict[tuple[int, int], dict[int, bytes]] = {}
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(('', 0))
        self.session, self.t = time.time_ns(), 0
        self.hellos = 0
        self.greeted: set[int] = set()
        self.refused: set[int] = set()
        self.views: dict[int, tuple[float, int]] = {}
        self.timeout, self.longest = 0.5, 60.0
        self.greet()

    def pair_key(self, replica: int, key_id: int, out: bool) -> bytes:
        ends = [(self.id, self.public), (replica, self.cluster.keys[replica])]
        if not out:
            ends.reverse()
        (sender, own), (receiver, other) = ends
        text = struct.pack('<16sQIIIB3x', b'pbft pair key v1',
                           self.cluster.id, self.cluster.epoch,
                           sender, receiver, key_id) + own + other
        return hmac.digest(self.shared[replica], text, 'sha256')

    def message(self, kind: int, seq: int, body: bytes) -> bytes:
        return HEADER.pack(MAGIC, VERSION, kind, 0, 0, HEADER.size + len(body),
                           self.id, self.cluster.id, self.cluster.epoch, 0, 0,
                           seq) + body

    def seal(self, replica: int, data: bytes) -> bytes:
        return mac(self.cluster.mac, self.out[replica], data)

    def authentic(self, replica: int, key_id: int, data: bytes) -> bool:
        key = self.back.get((replica, key_id)) or self.pair_key(
            replica, key_id, False)
        if mac(self.cluster.mac, key, data[:-16]) != data[-16:]:
            return False
        self.back[replica, key_id] = key
        return True

    def send(self, replica: int, data: bytes) -> None:
        """Send a message to a replica, in fragments if it is longer than the cluster's Mtu."""
        to = self.cluster.endpoints[replica]
        size = (self.cluster.mtu - HEADER.size - 24 - 16) // 64 * 64
        if len(data) <= self.cluster.mtu:
            self.socket.sendto(data, to)
            return
        number = int.from_bytes(hashlib.sha256(data).digest()[:8], 'little')
        for at in range(0, len(data), size):
            part = self.message(FRAGMENT, 0, struct.pack(
                '<QIII4x', number, len(data), at, size) + data[at:at + size])
            self.socket.sendto(part + self.seal(replica, part), to)

    def greet(self) -> None:
        """Send a HELLO to all replicas. Each attempt has its own session number, so that a
        HELLO-ACK shows which one it answers.
        """
        self.hellos += 1
        self.refused = set()
        body = struct.pack('<Q', self.session + self.hellos - 1)
        hello = self.message(HELLO, self.hellos, body)
        for i in range(self.cluster.n):
            self.send(i, hello + self.seal(i, hello))

    def hello_ack(self, sender: int, seq: int, data: bytes) -> None:
        (session,) = struct.unpack_from('<Q', data, HEADER.size)
        if session != self.session + self.hellos - 1:
            return
        if seq:
            self.greeted.add(sender)
            return
        self.refused.add(sender)
        if len(self.refused) > self.cluster.f:
            sys.exit('there is a newer session of this client')

    def primary(self) -> int:
        """Return the primary of the highest view that f + 1 replicas have recently reported."""
        now = time.monotonic()
        views = sorted((view for at, view in self.views.values()
                        if now < at + self.longest), reverse=True)
        return (views + [0] * self.cluster.n)[self.cluster.f] % self.cluster.n

    def receive(self, until: float) -> tuple[int, int, int, int, bytes] | None:
        """Return the next authentic message as (type, sender, view, seq, data), or None."""
        wait = max(0.0, until - time.monotonic())
        if not select.select([self.socket], [], [], wait)[0]:
            return None
        return self.opened(self.socket.recv(65536), False)

    def opened(self, data: bytes,
               whole: bool) -> tuple[int, int, int, int, bytes] | None:
        if len(data) < HEADER.size + 16:
            return None
        (magic, version, kind, key_id, _, length, sender, cluster, epoch, _,
         view, seq) = HEADER.unpack_from(data)
        if ((magic, version, cluster, epoch) !=
                (MAGIC, VERSION, self.cluster.id, self.cluster.epoch) or
                sender >= self.cluster.n or length + 16 != len(data) or
                not self.authentic(sender, key_id, data)):
            return None
        if kind != FRAGMENT:
            self.views[sender] = time.monotonic(), view
            return kind, sender, view, seq, data[:-16]
        number, total, at = struct.unpack_from('<QII', data, HEADER.size)
        parts = self.parts.setdefault((sender, number), {})
        parts[at] = data[HEADER.size + 24:-16]
        if whole or sum(map(len, parts.values())) < total:
            return None
        del self.parts[sender, number]
        return self.opened(b''.join(parts[at] for at in sorted(parts)), True)

    def agreed(self, replies: dict[int, Reply], reply: Reply) -> bool:
        """Return whether enough replicas have sent the same reply as @reply to accept it."""
        same = [r for r in replies.values()
                if (r.status, r.digest) == (reply.status, reply.digest)]
        final = sum(not r.tentative for r in same)
        executed = reply.status in (EXECUTED, REFUSED)
        enough = (self.cluster.q if self.cluster.read_only and executed
                  else self.cluster.f + 1)
        return (final >= enough or
                sum(r.view == reply.view for r in same) >= self.cluster.q)

    def ask(self, op: bytes) -> bytes:
        """Execute one operation, however long it takes."""
        self.t += 1
        replies: dict[int, Reply] = {}
        results: dict[bytes, bytes] = {}
        wait, to_all = self.timeout, False
        start = time.monotonic()
        while len(self.greeted) < self.cluster.n - self.cluster.f:
            self.take(replies, results, start + wait)
            if time.monotonic() >= start + wait:
                break
        while True:
            self.request(op, to_all)
            end = time.monotonic() + wait
            while time.monotonic() < end:
                result = self.take(replies, results, end)
                if result is not None:
                    return result
            wait, to_all = min(2 * wait, self.longest), True
            self.greet()

    def request(self, op: bytes, to_all: bool) -> None:
        replier = ALL if to_all else self.t % self.cluster.n
        request = self.message(REQUEST, self.t, struct.pack(
            '<QBBHI', self.session, 0, replier, 0, len(op)) + op)
        request += b''.join(self.seal(i, request)
                            for i in range(self.cluster.n))
        primary = self.primary()
        for i in range(self.cluster.n):
            if (to_all or self.cluster.turns or i == primary
                    or len(op) > self.cluster.inline_max):
                self.send(i, request)

    def take(self, replies: dict[int, Reply], results: dict[bytes, bytes],
             until: float) -> bytes | None:
        message = self.receive(until)
        if not message:
            return None
        kind, sender, view, seq, data = message
        if kind == HELLO_ACK:
            self.hello_ack(sender, seq, data)
        if kind != REPLY:
            return None
        client, status, flags, session, t, digest, length, _ = (
            struct.unpack_from('<IBB2xQQ32sII', data, HEADER.size))
        if (client, session, t) != (self.id, self.session, self.t):
            return None
        body = data[HEADER.size + 64:]
        if not flags & DIGEST_ONLY and len(body) == length:
            results[hashlib.sha256(
                b'pres' + bytes([status]) + body).digest()] = body
        now = time.monotonic()
        reply = Reply(now, view, seq, status, bool(flags & TENTATIVE), digest)
        replies[sender] = reply
        for i in [i for i, r in replies.items() if now > r.at + self.longest]:
            del replies[i]
        if not self.agreed(replies, reply):
            return None
        if status == STALE:
            sys.exit('there is a newer session of this client')
        return results.get(digest) if status != OUT_OF_ORDER else None


def string(text: bytes) -> bytes:
    return struct.pack('<I', len(text)) + text


def strings(data: bytes) -> list[bytes]:
    found = []
    while data:
        end = 4 + int.from_bytes(data[:4], 'little')
        found.append(data[4:end])
        data = data[end:]
    return found


def list_keys(client: Client, prefix: bytes) -> None:
    last, more = b'', True
    while more:
        result = client.ask(b'\x05' + string(prefix) + string(last) +
                            struct.pack('<I', 2))
        more = bool(result[1])
        keys = strings(result[2:])[::2]
        for last in keys:
            print(last.decode())


def main() -> int:
    cluster = Cluster(sys.argv[1])
    client = Client(cluster, int(sys.argv[2]), key_in(sys.argv[3]))
    command, *words = sys.argv[4:]
    args = [word.encode() for word in words]
    if command == 'list':
        list_keys(client, args[0])
        return 0
    if command == 'cas':
        old = b'\x00' if args[1] == b'-' else b'\x01' + string(args[1])
        op = b'\x04' + string(args[0]) + old + string(args[2])
    else:
        op = (bytes([{'put': 1, 'get': 2, 'del': 3}[command]]) +
              b''.join(map(string, args)))
    result = client.ask(op)
    if command == 'get' and not result[0]:
        print(strings(result[1:])[0].decode())
    return result[0]


if __name__ == '__main__':
    sys.exit(main())
