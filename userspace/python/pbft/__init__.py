# SPDX-License-Identifier: GPL-2.0
"""Clients and services of a kpbft cluster.

A client stores and reads values, or sends operations to another service::

    import pbft

    with pbft.Client() as client:
        client.put("greeting", "hello")
        print(client.get("greeting"))           # b'hello'
        client.call(b"anything")                # an operation of a custom service

With the service mvcc it also has txn(), watch(), lease(), lock(), elect() and receipt().
pbft.AsyncClient has the same methods for asyncio. To write a custom service, use the module
pbft.service. Clients need the library libpbft.so.0, and services do not.
"""
import importlib
from typing import TYPE_CHECKING

from .errors import (Canceled, Compacted, ConfigurationError, Denied, Error, InvalidProof,
                     LeaseNotFound, LockLost, Refused, Replaced, Timeout, UnexpectedAnswer)

if TYPE_CHECKING:
    from .aio import AsyncClient
    from .client import Client
    from .mvcc import (Delete, Event, Get, LeaseStatus, Put, Record, Result, Txn, create_revision,
                       lease_of, mod_revision, value, version)
    from .receipt import Receipt, verify_receipt
    from .standing import Standing

__all__ = ["AsyncClient", "Canceled", "Client", "Compacted", "ConfigurationError", "Delete",
           "Denied", "Error", "Event", "Get", "InvalidProof", "LeaseNotFound", "LeaseStatus",
           "LockLost", "Put", "Receipt", "Record", "Refused", "Replaced", "Result", "Standing",
           "Timeout", "Txn", "UnexpectedAnswer", "create_revision", "lease_of", "mod_revision",
           "value", "verify_receipt", "version"]


def __getattr__(name: str) -> object:
    """Import the clients lazily, because services need neither ctypes nor asyncio.

    Before Python 3.11, ctypes fails if writable executable memory is denied, as in the
    systemd units.
    """
    module = {"AsyncClient": ".aio", "Client": ".client", "Receipt": ".receipt",
              "Standing": ".standing", "verify_receipt": ".receipt"}.get(name, ".mvcc")
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(module, __name__), name)
