#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""A service: a write-once key-value store, compatible with the standard key-value clients."""
from struct import pack, unpack_from
from pbft import service


def string(data: bytes, at: int) -> bytes:
    return data[at + 4:at + 4 + int(unpack_from("<I", data, at)[0])]


def keep(state: service.State, operation: bytes, about: service.About) -> bytes:
    key = string(operation, 1)
    found = state.get(key)
    if operation[0] == 2:                           # get
        return b"\1" if found is None else b"".join((b"\0", pack("<I", len(found)), found))
    if operation[0] != 1:
        raise service.Refuse("there is only put and get")
    if found is None:
        state.put(key, string(operation, 5 + len(key)))
    return b"\0" if found is None else b"\2"        # 2: conflict, the key exists


service.run("keep", keep)
