# SPDX-License-Identifier: GPL-2.0
"""Clients and services of a kpbft cluster.

A client stores and reads values, or sends operations to another service::

    import pbft

    with pbft.Client() as client:
        client.put("greeting", "hello")
        print(client.get("greeting"))           # b'hello'
        client.call(b"anything")                # an operation of a service of one's own

pbft.AsyncClient has the same methods for asyncio. pbft.service is the other side: a service in a
few lines. Clients need the library libpbft.so.0, services do not.
"""
import importlib
from typing import TYPE_CHECKING

from .errors import (Canceled, ConfigurationError, Error, Refused, Replaced, Timeout,
                     UnexpectedAnswer)

if TYPE_CHECKING:
    from .aio import AsyncClient
    from .client import Client

__all__ = ["AsyncClient", "Canceled", "Client", "ConfigurationError", "Error", "Refused",
           "Replaced", "Timeout", "UnexpectedAnswer"]


def __getattr__(name: str) -> object:
    """Import the clients lazily, because services need neither ctypes nor asyncio.

    Before Python 3.11, ctypes fails if writable executable memory is denied, as in the
    systemd units.
    """
    module = {"AsyncClient": ".aio", "Client": ".client"}.get(name)
    if not module:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(module, __name__), name)
