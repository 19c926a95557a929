#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""An asyncio client of the service mvcc: candidates are elected in turn, as a watch shows."""
import asyncio

import pbft

NAMES = "one", "two", "three"


async def candidate(client: pbft.AsyncClient, name: str) -> None:
    async with client.elect("scheduler", name):
        await client.put("work/last", name)


async def main() -> None:
    async with pbft.AsyncClient() as client, client.watch("work/", prefix=True) as events:
        await asyncio.gather(*(candidate(client, name) for name in NAMES))
        waiting = {name.encode() for name in NAMES}
        async for event in events:
            print(event.value, "has led")
            waiting -= {event.value}
            if not waiting:
                break


asyncio.run(main())
