# SPDX-License-Identifier: GPL-2.0
"""The costs of pbft-redis, whose socket is the argument.

The larger size exceeds the elements that one command may look at. So a command that walks through a
whole list or hash without need gets an error, although its work does not show on the network.
"""
import itertools
import re
import sys
from functools import cached_property
from typing import Any

from harness import LOCAL, READ, WRITE, Need, Row, Table, reads, source
from wire import Redis

SIZE = 2000
FUTURE = 4000000000     # a date, in seconds
redis = Redis(sys.argv[1])
numbers = itertools.count()


def is_answer(reply: Any) -> bool:
    return reply is not None and not (isinstance(reply, str) and re.match("-[A-Z]", reply))


def perform(text: str, connection: Redis = redis) -> bool:
    """Send the commands, which semicolons separate, as one pipeline."""
    for reply in connection.pipeline([command.split() for command in text.split(";")]):
        assert is_answer(reply), reply
    return True


def scanned(command: str, *options: object) -> int:
    cursor, count = "0", 0
    while True:
        cursor, items = redis(*command.split(), cursor, "count", 1000, *options)
        count += len(items)
        if cursor == "0":
            return count


def words(pattern: str, count: int, first: int = 0) -> str:
    return " ".join(pattern % i for i in range(first, first + count))


class Data:
    """Data of size n. A cached property is shared by all rows, and the others are new each time.

    What must fit into one command or reply has n / 20 items, or 2 n bytes.
    """

    def __init__(self, n: int) -> None:
        self.n, self.few = n, n // 20
        self.value = "v" * 2 * n
        self.items = words("e%05d", self.few)
        self.pairs = words("e%05d v", self.few)
        self.names = words("k%05d", self.few)
        self.gets = ";".join(f"get k{i:05}" for i in range(self.few))
        perform("flushall")
        assert self.everything == ""

    def fill(self, command: str, pattern: str, count: int) -> None:
        for first in range(0, count, 2000):
            perform(f"{command} {words(pattern, min(2000, count - first), first)}")

    def make(self, command: str, pattern: str, count: int) -> str:
        self.fill(f"{command} {(key := self.new)}", pattern, count)
        return key

    @property
    def everything(self) -> str:
        """Store n strings."""
        self.fill("mset", "k%05d v", self.n)
        return ""

    @property
    def new(self) -> str:
        return f"new{next(numbers)}"

    @property
    def new_pairs(self) -> str:
        return words(self.new + "%05d v", self.few)

    @property
    def new_string(self) -> str:
        perform(f"set {(key := self.new)} {self.value}")
        return key

    @property
    def expiring(self) -> str:
        perform(f"setex {(key := self.new)} 3600 {self.value}")
        return key

    @property
    def new_list(self) -> str:
        return self.make("rpush", "e%05d", self.n)

    @property
    def long_list(self) -> str:
        return self.make("rpush", "e%05d", 2 * self.n)

    @property
    def new_hash(self) -> str:
        return self.make("hset", "e%05d 1", self.n)

    @cached_property
    def string(self) -> str:
        return self.new_string

    @cached_property
    def list(self) -> str:
        return self.new_list

    @cached_property
    def hash(self) -> str:
        return self.new_hash

    @cached_property
    def short_hash(self) -> str:
        return self.make("hset", "e%05d 1", self.few)

    @property
    def ends(self) -> str:
        """The list, with an element "first" before it and "last" after it."""
        perform(f"lpush {self.list} first; rpush {self.list} last")
        return self.list


def row(need: Need, text: str, note: str = "") -> Row:
    names = dict.fromkeys(command.split()[0] for command in text.split(";"))
    return Row(" ".join(names) + (note and ": " + note), need, text)


VALUE_OUT, VALUE_MOVED = reads(2.1), Need(1, 2.1)
ITEMS_OUT, ITEMS_MOVED = reads(1.5), Need(1, 1.5)

# These allow more than their jobs need.
LONG_READ = Need(1, 1.5, excess="a command that does not fit in a datagram is ordered")
AGREED_TIME = Need(1, excess="only an ordered operation knows the agreed time")
LISTING = Need(3, 25, 0.001, excess="its pages are ordered, to be of one moment")

ROWS = [
    # This comes first, while no key has an expiry time.
    row(READ, "dbsize"),

    row(VALUE_OUT, "get {string}"),
    row(VALUE_OUT, "get {expiring}", "of a key that expires"),
    Row("get: a pipeline", reads(2), "{gets}"),
    row(LONG_READ, "mget {names}"),
    row(READ, "strlen {string}"),
    row(READ, "getrange {string} 5 9"),
    row(READ, "substr {string} -5 -1"),
    row(VALUE_MOVED, "set {new} {value}"),
    row(WRITE, "set {new_string} v", "over a large value"),
    row(VALUE_MOVED, "setnx {new} {value}"),
    row(VALUE_MOVED, "setex {new} 3600 {value}"),
    row(VALUE_MOVED, "psetex {new} 3600000 {value}"),
    row(VALUE_MOVED, "getset {new_string} v"),
    row(VALUE_MOVED, "getdel {new_string}"),
    row(VALUE_MOVED, "getex {new_string} ex 3600"),
    row(ITEMS_MOVED, "mset {new_pairs}"),
    row(ITEMS_MOVED, "msetnx {new_pairs}"),
    row(WRITE, "append {new_string} v"),
    row(WRITE, "setrange {new_string} 5 v"),
    row(WRITE, "incr {new}"),
    row(WRITE, "decr {new}"),
    row(WRITE, "incrby {new} 2"),
    row(WRITE, "decrby {new} 2"),
    row(WRITE, "incrbyfloat {new} 0.5"),

    row(READ, "exists {list}"),
    row(READ, "touch {list}"),
    row(READ, "type {list}"),
    row(READ, "expiretime {expiring}"),
    row(READ, "pexpiretime {expiring}"),
    row(WRITE, "expire {hash} 3600"),
    row(WRITE, "pexpire {hash} 3600000"),
    row(WRITE, f"expireat {{hash}} {FUTURE}"),
    row(WRITE, f"pexpireat {{hash}} {FUTURE}000"),
    row(WRITE, "persist {hash}"),
    row(WRITE, "del {new_list}"),
    row(WRITE, "unlink {new_hash}"),
    row(WRITE, "rename {list} moved; rename moved {list}"),
    row(WRITE, "renamenx {hash} moved; renamenx moved {hash}"),
    Row("scan", reads(15), lambda n: scanned("scan", "match", "k*") == n),

    row(READ, "hget {hash} e00007"),
    row(LONG_READ, "hmget {hash} {items}"),
    row(READ, "hexists {hash} e00007"),
    row(READ, "hstrlen {hash} e00007"),
    row(READ, "hlen {hash}"),
    row(ITEMS_OUT, "hgetall {short_hash}"),
    row(reads(0.7), "hkeys {short_hash}"),
    row(reads(0.4), "hvals {short_hash}"),
    Row("hscan", reads(25), lambda hash, n: scanned(f"hscan {hash}") == 2 * n),
    row(WRITE, "hincrby {hash} e01000 2"),
    row(WRITE, "hincrbyfloat {hash} e01001 0.5"),
    row(ITEMS_MOVED, "hset {hash} {pairs}"),
    row(ITEMS_MOVED, "hmset {hash} {pairs}"),
    row(WRITE, "hsetnx {hash} {new} v"),
    row(WRITE, "hdel {hash} e00007"),

    row(READ, "llen {list}"),
    row(READ, "lindex {list} 1000"),
    row(ITEMS_OUT, "lrange {list} -{few} -1"),
    row(READ, "lpos {list} e00007"),
    row(READ, "lpos {ends} last rank -1", "from the end"),
    row(WRITE, "lset {list} 1000 v"),
    row(ITEMS_MOVED, "lpush {list} {items}"),
    row(ITEMS_MOVED, "rpush {list} {items}"),
    row(WRITE, "lpushx {list} v"),
    row(WRITE, "rpushx {list} v"),
    row(WRITE, "lpop {ends}"),
    row(WRITE, "rpop {ends}"),
    row(WRITE, "lmove {list} {list} left right"),
    row(WRITE, "rpoplpush {list} {list}"),
    row(WRITE, "lrem {ends} 1 first"),
    row(WRITE, "lrem {ends} -1 last", "from the end"),
    row(WRITE, "linsert {ends} after first v"),
    row(WRITE, "ltrim {ends} 1 -2"),
    row(WRITE, "ltrim {new_list} 0 9", "to a few elements"),
    row(WRITE, "ltrim {long_list} 0 {n}", "to a half"),
    row(WRITE, "ltrim {long_list} 2 -{n}", "to just under a half"),

    row(VALUE_MOVED, "multi; set {new} {value}; incr counter; exec"),
    row(LOCAL, "multi; set {new} {value}; discard"),

    row(LOCAL, "ping"),
    row(LOCAL, "echo {value}"),
    row(LOCAL, "auth default any"),
    row(LOCAL, "client setname costs"),
    row(LOCAL, "command count"),
    row(LOCAL, "config get maxmemory"),
    row(LOCAL, "hello 2"),
    row(LOCAL, "select 0"),
    row(LOCAL, "reset"),
    Row("quit", LOCAL, lambda: perform("quit", Redis(sys.argv[1]))),

    row(AGREED_TIME, "time"),
    row(AGREED_TIME, "ttl {expiring}"),
    row(AGREED_TIME, "pttl {expiring}"),
    row(AGREED_TIME, "dbsize", "while keys expire"),
    row(Need(1, excess="it is always ordered"), "info"),
    row(LISTING, "keys k*"),
    row(LISTING._replace(each=0.2), "keys k00007*", "of one key"),
    row(Need(1, 2.1, excess="every transaction is ordered"), "multi; get {string}; exec",
        "that only reads"),
    row(WRITE, "watch {list}; unwatch"),

    # These come last, because they remove what the others share.
    row(WRITE, "flushall {everything}"),
    row(WRITE, "flushdb {everything}"),
]

table = Table("pbft-redis", ROWS, perform)
table.covers(re.findall(r"^\tX\((\w+),", source("userspace/lib/ops/redis_commands.h"), re.M) +
             re.findall(r'^\t\{ "(\w+)",', source("userspace/gateway/redis/command.c"), re.M), {})
table.run(Data, SIZE)
