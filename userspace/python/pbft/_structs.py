# SPDX-License-Identifier: GPL-2.0
"""The structures of <pbft/mvcc.h>, and their conversion from and to the classes of mvcc.py."""
from __future__ import annotations

import ctypes
import struct
from collections.abc import Sequence
from ctypes import POINTER, Structure, c_bool, c_char_p, c_int64, c_size_t, c_uint32, c_uint64
from operator import index
from typing import Any, Optional, SupportsIndex, cast

from . import mvcc
from ._bytes import Data, to_bytes

RANGE, PUT, DELETE, TXN, COMPACT, GRANT, RENEW, REVOKE, LEASE, LEASES, STATUS = range(1, 12)
KEYS_ONLY, PREV_KV, NO_COUNT, PAGED = 1, 4, 64, 128
_VALUE = 4                              # PBFT_MVCC_VALUE: a comparison of a key's value


class Slice(Structure):
    """A struct pbft_slice to pass to libpbft. ctypes keeps its bytes alive with the structure."""
    _fields_ = [("data", c_char_p), ("len", c_size_t)]


class View(Structure):
    """A struct pbft_slice that libpbft returns, which points into the library's memory."""
    _fields_ = [("data", ctypes.c_void_p), ("len", c_size_t)]


class KeyValue(Structure):
    _fields_ = [("key", View), ("value", View), ("create_revision", c_int64),
                ("mod_revision", c_int64), ("version", c_int64), ("lease", c_int64),
                ("index", c_uint64)]


class Compare(Structure):
    _fields_ = [("field", c_uint32), ("relation", c_uint32), ("key", Slice), ("end", Slice),
                ("value", Slice), ("number", c_int64)]


class Request(Structure):
    pass


Request._fields_ = [
    ("type", c_uint32), ("flags", c_uint32), ("key", Slice), ("end", Slice), ("value", Slice),
    ("revision", c_int64), ("limit", c_int64), ("lease", c_int64), ("ttl", c_int64),
    ("sort", c_uint32), ("bounds", c_int64 * 4), ("compares", POINTER(Compare)),
    ("success", POINTER(Request)), ("failure", POINTER(Request)),
    ("n_compares", c_size_t), ("n_success", c_size_t), ("n_failure", c_size_t)]


class Response(Structure):
    pass


Response._fields_ = [
    ("type", c_uint32), ("succeeded", c_bool), ("more", c_bool), ("revision", c_int64),
    ("count", c_int64), ("kvs", POINTER(KeyValue)), ("n_kvs", c_size_t),
    ("responses", POINTER(Response)), ("n_responses", c_size_t), ("lease", c_int64),
    ("ttl", c_int64), ("granted_ttl", c_int64), ("leases", POINTER(c_int64)),
    ("n_leases", c_size_t), ("compacted", c_int64), ("bytes", c_int64)]


class Event(Structure):
    _fields_ = [("kv", KeyValue), ("prev", KeyValue)]


class Update(Structure):
    _fields_ = [("created", c_bool), ("revision", c_int64), ("compacted", c_int64),
                ("events", POINTER(Event)), ("n_events", c_size_t)]


# ---- requests

def slice_of(data: Data) -> Slice:
    raw = to_bytes(data)
    return Slice(raw, len(raw))


def int64(number: SupportsIndex, least: int = -2**63) -> int:
    """Return number, or raise ValueError if it is out of range, which ctypes would not check."""
    exact = index(number)
    if not least <= exact < 2**63:
        raise ValueError(f"{exact} is not a number from {least} to {2**63 - 1}")
    return exact


def bounds(key: Data, end: Optional[Data], prefix: bool) -> tuple[bytes, bytes]:
    """Return the start and the end of a key range, in the form that libpbft expects."""
    start = to_bytes(key)
    if not prefix:
        return start, b"" if end is None else to_bytes(end)
    if end is not None:
        raise ValueError("prefix and end exclude each other")
    stem = start.rstrip(b"\xff")
    return start or b"\0", stem[:-1] + bytes([stem[-1] + 1]) if stem else b"\0"


def _compare(comparison: mvcc.Comparison) -> Compare:
    if not isinstance(comparison, mvcc.Comparison):
        raise TypeError(f'expected a comparison like pbft.value(key) == "1", not {comparison!r}')
    out = Compare(comparison.field, comparison.relation, slice_of(comparison.key))
    if comparison.field == _VALUE:
        out.value = slice_of(cast(Data, comparison.operand))
    else:
        out.number = int64(cast(SupportsIndex, comparison.operand))
    return out


def _branch(requests: Sequence[mvcc.Request]) -> ctypes.Array[Request]:
    return (Request * len(requests))(*map(encode, requests))


def encode(request: mvcc.Request) -> Request:
    if isinstance(request, mvcc.Put):
        return Request(PUT, PREV_KV * request.previous, slice_of(request.key),
                       value=slice_of(request.value), lease=int64(request.lease))
    if isinstance(request, mvcc.Txn):
        compares = (Compare * len(request.compare))(*map(_compare, request.compare))
        return Request(TXN, compares=compares, n_compares=len(compares),
                       success=_branch(request.success), n_success=len(request.success),
                       failure=_branch(request.failure), n_failure=len(request.failure))
    if not isinstance(request, (mvcc.Get, mvcc.Delete)):
        raise TypeError(f"expected pbft.Get, Put, Delete or Txn, not {type(request).__name__}")
    key, end = map(slice_of, bounds(request.key, request.end, request.prefix))
    if isinstance(request, mvcc.Delete):
        return Request(DELETE, PREV_KV * request.previous, key, end)
    return Request(RANGE, KEYS_ONLY * request.keys_only, key, end,
                   revision=int64(request.revision, 0), limit=int64(request.limit, 0))


# ---- results

def _bytes(view: Any) -> bytes:
    return ctypes.string_at(view.data, view.len) if view.len else b""


def _record(kv: Any) -> mvcc.Record:
    return mvcc.Record(_bytes(kv.key), _bytes(kv.value), kv.create_revision, kv.mod_revision,
                       kv.version, kv.lease)


def result(response: Response) -> mvcc.Result:
    return mvcc.Result(
        response.revision, [_record(response.kvs[i]) for i in range(response.n_kvs)],
        response.count, response.more, response.type != TXN or response.succeeded,
        [result(response.responses[i]) for i in range(response.n_responses)])


# A struct pbft_mvcc_kv. Unpacking a whole array is much faster than reading each field by ctypes.
_KEY_VALUE = struct.Struct("PNPNqqqqQ")


def events(update: Update) -> tuple[list[mvcc.Event], int]:
    """Return the events of the update, and the bytes of their values."""
    found, size, string_at = [], 0, ctypes.string_at
    raw = string_at(update.events, update.n_events * ctypes.sizeof(Event))
    halves = _KEY_VALUE.iter_unpack(raw)
    for now, before in zip(halves, halves):
        key = string_at(now[0], now[1])
        record, previous = [
            mvcc.Record(key, string_at(kv[2], kv[3]) if kv[3] else b"", kv[4], kv[5], kv[6], kv[7])
            if kv[6] else None for kv in (now, before)]
        found.append(mvcc.Event(key, now[5], record, previous))
        size += now[3] + before[3]
    return found, size
