#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""A client of the service mvcc: a transaction, a lease, a lock and a watch."""
import pbft

with pbft.Client() as client:
    # Create two keys together, unless the first exists.
    created = client.txn([pbft.version("config/host") == 0],
                         [pbft.Put("config/host", "db1"), pbft.Put("config/port", "5432")])

    # This key is deleted at the end of the block, or ten seconds after the process has died.
    with client.lease(10) as lease:
        client.put("config/worker", "alive", lease=lease)

    with client.lock("migration") as lock:
        client.put("config/schema", f"migrated by holder {lock.token}")

    for event in client.watch("config/", prefix=True, start=created.revision):
        print(event.type, event.key.decode())
        if event.key == b"config/schema":
            break
