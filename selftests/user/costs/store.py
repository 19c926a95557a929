# SPDX-License-Identifier: GPL-2.0
"""The fixture of the tables that use a key-value store, and the needs that they share."""
import itertools
import os
import struct
import subprocess
from functools import cached_property

import pbft
from harness import READ, WAIT_MAX, Need, reads, writes

SIZE = 100
TTL = 3600      # so long that no lease ends, or is renewed, during the test
# The bytes for each item: a key with its revisions, a whole record, and a share of Store.value.
KEY, RECORD, PART = 100, 300, 55

KEYS, RECORDS, READ_VALUE, LEASES = reads(KEY), reads(RECORD), reads(PART), reads(2)
WRITE_RECORDS, WRITE_VALUE = writes(RECORD), Need(1, PART)
LEADER = READ


def many_reads(each: float) -> Need:
    """Among thousands of reads on a busy machine, a few are ordered in every attempt."""
    return Need(0, each, each / 60000)


# These allow more than their jobs need.
LOCK = Need(4, excess="it grants, puts and revokes, but also renews its new lease at once")
LEASE_STATUS = Need(1, excess="it is ordered whenever it needs the agreed time")
LEASE_KEYS = LEASE_STATUS._replace(each=KEY)
RECEIPT = Need(2, PART, excess="beside its statement, it orders a query of the members")
ARCHIVE = RECEIPT._replace(each=KEY + RECORD, ordered_each=0.006)

client = pbft.Client(timeout=WAIT_MAX)
numbers = itertools.count()


def records(prefix: str, count: int) -> list[tuple[str, str]]:
    """The values have 200 bytes. They differ, because a reply leaves out repeated results."""
    return [(f"{prefix}{i:04}", f"{i:04}" * 50) for i in range(count)]


def operation(code: int, *strings: str) -> bytes:
    """Encode an operation of <pbft/kv.h>."""
    return bytes([code]) + b"".join(struct.pack("<I", len(s)) + s.encode() for s in strings)


class Store:
    """Data of size n. A cached property is shared by all rows, and the others are new each time."""

    def __init__(self, n: int) -> None:
        self.n = n
        self.few = n // 10
        self.value = "v" * 50 * n

    @property
    def new(self) -> str:
        """A name that nothing has yet."""
        return f"/{os.getpid()}-{next(numbers)}/"

    def fill(self, prefix: str, lease: int = 0) -> str:
        puts = [pbft.Put(*pair, lease) for pair in records(prefix, self.n)]
        for first in range(0, self.n, 100):
            client.txn([], puts[first:first + 100])
        return prefix

    @property
    def new_keys(self) -> str:
        """The prefix of n keys."""
        return self.fill(self.new)

    @cached_property
    def keys(self) -> str:
        return self.new_keys

    @property
    def new_large(self) -> str:
        """A key that has self.value."""
        client.put(key := self.new, self.value)
        return key

    @cached_property
    def large(self) -> str:
        return self.new_large

    @property
    def new_lease(self) -> int:
        """A lease with n keys."""
        self.fill(self.new, lease := client.grant(TTL))
        return lease

    @cached_property
    def lease(self) -> int:
        return self.new_lease

    @property
    def leases(self) -> int:
        """Leave only the self.few leases of self.election, and self.lease."""
        kept = {self.lease, *(key.lease for key in client.range(self.election, prefix=True))}
        for lease in set(client.leases()) - kept:
            client.revoke(lease)
        return len(kept)

    @property
    def history(self) -> int:
        """The revision from which the history consists of the puts of n keys in /history/."""
        start = client.revision() + 1
        self.fill("/history/")
        return start

    @property
    def revision(self) -> int:
        """The current revision, which has not been compacted."""
        client.put("/revision", "")
        return client.revision()

    @property
    def archive(self) -> str:
        """An archive that lacks the last n puts."""
        client.compact(self.revision)
        path = self.new.strip("/")
        # The first update may report what was compacted as a hole.
        command = ["pbft-kv", "-t", str(WAIT_MAX), "log", path]
        subprocess.run(command, capture_output=True, check=False)
        subprocess.run(command, capture_output=True, check=True)
        self.fill(self.new)
        return path

    @property
    def used(self) -> str:
        """A free lock that has had n holders."""
        name = self.new + "lock"
        self.fill(name + "/")
        client.delete(name + "/", prefix=True)
        return name

    @cached_property
    def election(self) -> str:
        """An election with self.few candidates."""
        name = self.new + "election"
        leases = [client.grant(TTL) for _ in range(self.few)]
        client.txn([], [pbft.Put(f"{name}/{lease:x}", "me", lease) for lease in leases])
        return name
