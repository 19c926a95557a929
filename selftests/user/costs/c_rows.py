# SPDX-License-Identifier: GPL-2.0
"""The costs of libpbft. The arguments are the compiled calls.c, and the library.

The names lack the prefix pbft_. The tables of pbft-kv and pbft-etcd have each type of request.
"""
import ctypes
import re
import subprocess
import sys
from typing import Any

from harness import LOCAL, READ, WRITE, Need, Row, Table, writes
from store import (ARCHIVE, KEY, KEYS, LEADER, LOCK, READ_VALUE, RECEIPT, RECORD, RECORDS, SIZE,
                   WRITE_VALUE, Store, client, many_reads, operation)

calls = ctypes.CDLL(sys.argv[1])
BY_KEY, BY_CREATION, BY_CHANGE = 0, 2, 3    # enum pbft_mvcc_field


def c(name: str, *arguments: Any) -> bool:
    """Call a function of calls.c. Bytes become a pointer and a length."""
    function = calls[name]
    function.restype = ctypes.c_bool
    converted: list[Any] = []
    for item in arguments:
        converted += ([item, len(item)] if isinstance(item, bytes) else
                      [item.encode()] if isinstance(item, str) else
                      [ctypes.c_int64(item)] if isinstance(item, int) else [item])
    return bool(function(*converted))


def put(key: str, value: str = "v") -> bytes:
    return operation(1, key, value)


def get(key: str) -> bytes:
    return operation(2, key)


ROWS = [
    Row("client_call", WRITE_VALUE,
        lambda new, value: c("call", calls.pbft_client_call, put(new, value))),
    Row("client_call_append", WRITE_VALUE,
        lambda new, value: c("call", calls.pbft_client_call_append, put(new, value))),
    Row("client_call_read", READ_VALUE,
        lambda large: c("call", calls.pbft_client_call_read, get(large))),
    Row("client_submit", WRITE_VALUE,
        lambda new, value: c("submit", calls.pbft_client_submit, put(new, value), 1)),
    Row("client_submit: a twentieth as many at once", Need(4, 6, 0.05, 0.02),
        lambda new, n: c("submit", calls.pbft_client_submit, put(new), n // 20)),
    Row("client_read", READ_VALUE,
        lambda large: c("submit", calls.pbft_client_read, get(large), 1)),
    Row("client_long_poll", READ_VALUE,
        lambda large: c("submit", calls.pbft_client_long_poll, get(large), 1)),
    Row("client_append client_result", WRITE_VALUE,
        lambda new, value: c("append", put(new, value))),
    Row("cluster_health", LOCAL, lambda: c("health")),
    Row("mvcc_call: the first key", READ, lambda keys: c("first", keys, BY_KEY, False)),
    Row("mvcc_call: the last key", READ, lambda keys: c("first", keys, BY_KEY, True)),
    Row("mvcc_call: the oldest key", READ, lambda keys: c("first", keys, BY_CREATION, False)),
    Row("mvcc_call: the latest change", READ, lambda keys: c("first", keys, BY_CHANGE, True)),
    Row("mvcc_submit: many puts", writes(RECORD), lambda new, n: c("each_key", new, n, True)),
    Row("mvcc_submit: many reads", many_reads(KEY + RECORD),
        lambda keys, n: c("each_key", keys, n, False)),
    Row("mvcc_submit_paced", RECORDS, lambda keys, n: c("read_paced", keys, n)),
    Row("mvcc_start", RECORDS, lambda keys: c("start", keys, False)),
    Row("mvcc_cancel", LOCAL, lambda keys: c("start", keys, True)),
    Row("mvcc_watch_open mvcc_watch_pause mvcc_watch_sync mvcc_watch_close", RECORDS,
        lambda history, n: c("watch", "/history/", history, n)),
    Row("mvcc_keepalive_open mvcc_keepalive_close", WRITE, lambda lease: c("keep_alive", lease)),
    Row("mvcc_lock_open mvcc_lock_close", LOCK, lambda used: c("take_turns", used, 1)),
    Row("mvcc_lock_open: a tenth as many contenders", Need(1, 250, 0.4),
        lambda new, few: c("take_turns", new + "lock", few)),
    Row("mvcc_lock_holder", LEADER, lambda election: c("holder", election)),
    Row("ledger_log", KEYS, lambda history, n: c("read_log", history, n)),
    Row("ledger_archive", ARCHIVE, lambda archive: c("archive", archive)),
    Row("receipt_fetch", RECEIPT, lambda large: c("receipt", large)),
]
UNMEASURED = {
    "they make no operation": """
        client_await_replies client_close client_deadline client_explain client_fd client_get_stats
        client_ignored client_on_suspicion client_open client_open_on client_outstanding
        client_read_max client_silent client_standing client_store_limit client_strerror
        client_waits_for_share cluster_client_id cluster_client_named cluster_close cluster_faults
        cluster_find cluster_hides cluster_id cluster_is_shareable cluster_on_save cluster_open
        cluster_open_copy cluster_open_text cluster_replicas key_find key_from_text key_generate
        key_load key_public key_read key_to_text kv_cas kv_delete kv_echo kv_follow kv_get kv_list
        kv_put kv_read_string kv_read_u32 kv_read_u8 kv_refusal mvcc_close mvcc_deadline
        mvcc_explain mvcc_lock_lease mvcc_lock_set_wait mvcc_lock_valid_until mvcc_long_prefix
        mvcc_open mvcc_pending_bytes mvcc_prefix mvcc_response_free mvcc_set_memory_limit
        mvcc_strerror mvcc_watch_revision open_client_explain open_client_free open_client_key
        open_client_new receipt_verify transport_close transport_deadline transport_fd
        transport_get_stats transport_open""",
    "they only carry on what other calls have begun":
        "client_poll mvcc_poll mvcc_readmit transport_poll",
    "the replicas' daemons submit its operation": "open_client_call",
}

assert c("begin", client.id)
exported = subprocess.check_output(["nm", "-D", "--defined-only", sys.argv[2]], text=True)
table = Table("libpbft", ROWS)
table.covers(re.findall(r" T pbft_(\w+)", exported), UNMEASURED)
table.run(Store, SIZE)
