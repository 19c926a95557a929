# SPDX-License-Identifier: GPL-2.0
"""The costs of the commands and calls that need a service of the user's own, here publisher.py."""
import asyncio
import itertools
from functools import cached_property

import pbft
from harness import WAIT_MAX, Row, Table, tool
from store import RECORDS, SIZE, WRITE_VALUE, Store, client


class Entries(Store):
    @cached_property
    def before(self) -> str:
        """A name after which there are n entries."""
        name = f"{self.n:04}-"
        for part in range(self.n // 100):
            client.call(f"{name}{part}- 100")
        return name


async def follow(after: str, count: int) -> bool:
    async with pbft.AsyncClient(timeout=WAIT_MAX) as follower:
        entries = follower.follow(after)
        return all([await anext(entries) for _ in range(count)])


Table("a service", [
    Row("pbft-kv call", WRITE_VALUE, lambda value: tool("call", f"none 0 {value}")),
    Row("pbft-kv follow", RECORDS, lambda before, n: tool(f"follow {before} --count {n}")),
    Row("pbft.Client.follow", RECORDS,
        lambda before, n: list(itertools.islice(client.follow(before), n))),
    Row("pbft.AsyncClient.follow", RECORDS, lambda before, n: asyncio.run(follow(before, n))),
]).run(Entries, SIZE)
