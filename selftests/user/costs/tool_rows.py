# SPDX-License-Identifier: GPL-2.0
"""The costs of pbft-kv. The argument is the cluster's service, mvcc or kv."""
import re
import sys
from functools import cached_property
from pathlib import Path

from harness import LOCAL, READ, WRITE, Need, Row, Table, source, tool, writes
from store import (ARCHIVE, KEY, KEYS, LEADER, LEASE_KEYS, LEASES, LOCK, READ_VALUE, RECEIPT,
                   RECORD, RECORDS, SIZE, TTL, WRITE_RECORDS, WRITE_VALUE, Store, many_reads,
                   numbers, records)


def file(line: str, pairs: list[tuple[str, str]], head: str = "") -> str:
    path = Path(f"input.{next(numbers)}")
    path.write_text(head + "".join(line % pair for pair in pairs), "ascii")
    return str(path)


class Files(Store):
    """A file for load has 3 n records, because the tool sends a shorter one in a simpler way."""

    @property
    def new_file(self) -> str:
        return file("%s\t%s\n", records(self.new, 3 * self.n))

    @cached_property
    def loaded_file(self) -> str:
        tool(f"load {(path := self.new_file)}")
        return path

    @cached_property
    def packages(self) -> str:
        path = file("Package: %s\nArchitecture: all\nDescription: %.140s\n\n",
                    records("p", 3 * self.n))
        tool(f"load-dpkg {path}")
        return path

    @property
    def puts(self) -> str:
        return file("put %s %s\n", records(self.new, self.n), "\n")


class PlainFiles(Files):
    """The service kv has no transactions."""

    def fill(self, prefix: str, lease: int = 0) -> str:
        tool("load " + file("%s\t%s\n", records(prefix, self.n)))
        return prefix


def bulk(dump: Need, load: Need, verify: Need) -> list[Row]:
    return [
        Row("dump", dump, "dump {keys}"),
        Row("load", load, "load {new_file}"),
        Row("verify", verify, "verify {loaded_file}"),
        Row("load-dpkg", load, "load-dpkg {packages}"),
        Row("verify-dpkg", verify, "verify-dpkg {packages}"),
    ]


ANY_SERVICE = [
    Row("put", WRITE_VALUE, "put {new} {value}"),
    Row("put: --logged, over a large value", WRITE, "put --logged {new_large} v"),
    Row("get", READ_VALUE, "get {large}"),
    Row("get: one of many", READ, "get {keys}0007"),
    Row("del", WRITE, "del {new_large}"),
    Row("cas", WRITE_VALUE, "cas {new} - {value}"),
    Row("cas: of a large value", WRITE_VALUE, "cas {new_large} {value} v"),
    Row("status", LOCAL, "status"),
]
PROBED = "the replicas refuse the read that asks for mvcc, and the next reads are then ordered"
KV = [
    Row("list", Need(3, RECORD, 0.01, excess=f"LIST has the values too, and {PROBED}"),
        "list {keys}"),
    *bulk(Need(4, RECORD, 0.01, excess=PROBED),
          Need(3, 3 * RECORD, 3, 0.5, excess="only 64 records are outstanding"),
          Need(3, 3 * RECORD, 3, 0.5, excess=PROBED)),
]
MVCC = [
    *bulk(RECORDS, writes(3 * RECORD), many_reads(3 * (KEY + RECORD))),
    Row("list", KEYS, "list {keys}"),
    Row("get: --prefix", RECORDS, "get --prefix {keys}"),
    Row("del: --prefix", WRITE, "del --prefix {new_keys}"),
    Row("put: --lease", WRITE, "put --lease {lease:x} {new} v"),
    Row("range", RECORDS, "range --prefix {keys}"),
    Row("watch", RECORDS, "watch --prefix /history/ --rev {history} --count {n}"),
    Row("watch: one of many keys", READ, "watch /history/0007 --rev {history} --count 1"),
    Row("txn", WRITE_RECORDS, "txn {puts}"),
    Row("lease lease-grant", WRITE, f"lease grant {TTL}"),
    Row("lease-renew", WRITE, "lease renew {lease:x}"),
    Row("lease-revoke", WRITE, "lease revoke {new_lease:x}"),
    Row("lease-show", LEASE_KEYS, "lease show {lease:x}"),
    Row("lease-list", LEASES, lambda leases: len(tool("lease list").split()) == leases),
    Row("lock", LOCK, f"lock --ttl {TTL} {{used}} -- true"),
    Row("elect", LOCK, f"elect --ttl {TTL} {{used}} me -- true"),
    Row("leader", LEADER, "leader {election}"),
    Row("revision", READ, "revision"),
    Row("log", KEYS, "log --rev {history}"),
    Row("log: into an archive", ARCHIVE, "log {archive}"),
    Row("receipt", RECEIPT, "receipt {large}"),
    Row("compact", WRITE, "compact {revision}"),
]
UNMEASURED = {
    "service_rows.py has them": "call follow",
    "it renews by the clock for ever, with a call that libpbft's table has": "lease-keep-alive",
}


def commands() -> list[str]:
    text = tool("--help").split("\n\n")[1]
    verbs = re.findall(r'\{ "([\w-]+)", PBFT_MVCC_', source("userspace/tools/kv/lease.c"))
    return re.findall(r"^  (\S+)", text, re.M) + [f"lease-{verb}" for verb in verbs]


if sys.argv[1] == "mvcc":
    table = Table("pbft-kv", ANY_SERVICE + MVCC, tool)
    table.covers(commands(), UNMEASURED)
    table.run(Files, SIZE)
else:
    Table("pbft-kv with the service kv", ANY_SERVICE + KV, tool).run(PlainFiles, SIZE)
