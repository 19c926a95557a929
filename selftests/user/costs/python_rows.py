# SPDX-License-Identifier: GPL-2.0
"""The costs of the Python package. Client and AsyncClient run the same table."""
import asyncio
import inspect
import itertools
from collections.abc import Iterator
from typing import Any

import pbft
from harness import LOCAL, READ, WAIT_MAX, WRITE, Need, Row, Table
from store import (KEYS, LEADER, LEASE_KEYS, LEASES, LOCK, READ_VALUE, RECEIPT, RECORDS, SIZE,
                   TTL, WRITE_RECORDS, WRITE_VALUE, Store, operation, records)

loop = asyncio.new_event_loop()


class Blocking:
    """Gives an object for asyncio the interface of its blocking twin."""

    def __init__(self, inner: Any) -> None:
        self.inner = inner

    def __getattr__(self, name: str) -> Any:
        async def call(*arguments: Any, **options: Any) -> Any:
            result = getattr(self.inner, name)(*arguments, **options)
            result = await result if inspect.isawaitable(result) else result
            waits = hasattr(result, "__aenter__") or hasattr(result, "__anext__")
            return Blocking(result) if waits else result

        return lambda *arguments, **options: loop.run_until_complete(call(*arguments, **options))

    def __enter__(self) -> Any:
        return self.__getattr__("__aenter__")()

    def __exit__(self, *exception: object) -> None:
        self.__getattr__("__aexit__")(*exception)

    def __iter__(self) -> Iterator[Any]:
        while True:
            try:
                yield self.__getattr__("__anext__")()
            except StopAsyncIteration:
                return


def first(items: Any, count: int) -> bool:
    return len(list(itertools.islice(items, count))) == count


def watched(watch: Any, count: int) -> bool:
    with watch:
        return first(watch, count)


def held(context: Any) -> bool:
    with context:
        return True


def rows(c: Any) -> list[Row]:
    return [
        Row("call", WRITE_VALUE, lambda new, value: c.call(operation(1, new, value))),
        Row("read", READ_VALUE, lambda large: c.read(operation(2, large))),
        Row("append result", WRITE_VALUE,
            lambda new, value: c.result(c.append(operation(1, new, value)))),
        Row("put", WRITE_VALUE, lambda new, value: not c.put(new, value)),
        Row("put: logged", WRITE, lambda new_large: not c.put(new_large, "v", logged=True)),
        Row("put: with a lease", WRITE, lambda new, lease: not c.put(new, "v", lease=lease)),
        Row("get", READ_VALUE, lambda large: c.get(large)),
        Row("get: at a revision", READ,
            lambda keys, revision: c.get(keys + "0007", revision=revision)),
        Row("delete", WRITE, lambda new_large: c.delete(new_large)),
        Row("delete: a prefix", WRITE, lambda new_keys: c.delete(new_keys, prefix=True)),
        Row("cas", WRITE_VALUE, lambda new_large, value: c.cas(new_large, value, "v")),
        Row("list", RECORDS._replace(base=62000, excess="it reads its first page twice"),
            lambda keys, n: len(list(c.list(keys))) == n),
        Row("range", RECORDS, lambda keys: c.range(keys, prefix=True).records),
        Row("range: keys only", KEYS,
            lambda keys: c.range(keys, prefix=True, keys_only=True).records),
        Row("range: with a limit", READ, lambda keys: c.range(keys, prefix=True, limit=1).records),
        Row("txn", WRITE_RECORDS,
            lambda new, n: c.txn([], [pbft.Put(*p) for p in records(new, n)])),
        Row("txn: that only reads", READ_VALUE,
            lambda large: c.txn([pbft.version(large) > 0], [pbft.Get(large)])),
        Row("revision", READ, lambda: c.revision()),
        Row("receipt", RECEIPT, lambda large: c.receipt(large)),
        Row("watch", RECORDS,
            lambda history, n: watched(c.watch("/history/", prefix=True, start=history), n)),
        Row("watch: one of many keys", READ,
            lambda history: watched(c.watch("/history/0007", start=history), 1)),
        Row("lease", Need(3, excess="it renews its new lease at once"),
            lambda: held(c.lease(TTL))),
        Row("grant", WRITE, lambda: c.grant(TTL)),
        Row("renew", WRITE, lambda lease: c.renew(lease)),
        Row("revoke", WRITE, lambda new_lease: not c.revoke(new_lease)),
        Row("leases", LEASES, lambda leases: len(c.leases()) == leases),
        Row("lock", LOCK, lambda used: held(c.lock(used, TTL))),
        Row("elect", LOCK, lambda used: held(c.elect(used, "me", TTL))),
        Row("leader", LEADER, lambda election: c.leader(election)),
        Row("compact", WRITE, lambda revision: not c.compact(revision)),
        Row("lease_status", LEASE_KEYS, lambda lease: c.lease_status(lease).keys),
        Row("standings", LOCAL, lambda: c.standings()),
        Row("id close", LOCAL, lambda: opens_and_closes(c)),
    ]


def opens_and_closes(like: Any) -> bool:
    other: Any = pbft.Client() if isinstance(like, pbft.Client) else Blocking(pbft.AsyncClient())
    known = getattr(other, "inner", other).id
    other.close()
    return bool(known)


UNMEASURED = {"service_rows.py has it": "follow"}

for kind in pbft.Client, pbft.AsyncClient:
    client: Any = kind(timeout=WAIT_MAX)
    with client if kind is pbft.Client else Blocking(client) as entered:
        table = Table(f"pbft.{kind.__name__}", rows(entered))
        table.covers((name for name in dir(kind) if not name.startswith("_")), UNMEASURED)
        table.run(Store, SIZE)
