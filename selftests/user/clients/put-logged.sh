#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With put --logged, a write completes as soon as its order is final, before it executes. Such
# writes must be visible to reads, survive a crash of all replicas, and not be lost when the
# database is full.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

run_all()
{
	for r in 0 1 2 3; do start "$r" --journal "j.$r" --journal-size 32M --map-size 1M "$@"; done
}

bench() { "$bin/pbft-bench" -c cluster.conf --keys keys --warmup 0 --logged "$@"; }
wrong_use() { "$@" 2>err; [ $? -eq 2 ] && grep -q -e --logged err; }

seen()
{
	for n in 1 2 3 4 5 6 7 8; do
		kv 100 put --logged key "$n" && [ "$(kv 101 get key)" = "$n" ] || return 1
	done
}

# These two succeed if a LOGGED reply was sent and received. Callers retry them, because a replica
# may always send the operation's result instead.
logged_sent() { kv 100 put --logged other 1 && at_least 1 logged 1; }
counted() { bench --clients 102 -w put --key-space 5 -n 20 -j - 2>err | grep -q '"logged": *[1-9]'; }

linearizable()
{
	bench --clients 100-103 -w mix --key-space 5 -d 2 -n 400 -H history >out &&
		"$bin/check-history" history >out
}

# Store records until the full store refuses one, and set $stored to the number that it accepted.
fill()
{
	stored=0
	while kv 100 put --logged "big$stored" "$(printf %050000d 1)" 2>err; do
		stored=$((stored + 1))
		[ "$stored" -lt 30 ] || return 1
	done
	grep -q full err
}

seconds=120
new_cluster Window=32 CheckpointInterval=8
run_all --genesis
check "another client reads what was put with --logged" seen
check "a replica sends LOGGED replies" retry 120 logged_sent
check "pbft-bench --logged: writes and reads are linearizable" linearizable
check "pbft-bench counts the writes that completed with LOGGED replies" retry 120 counted
check "cas refuses --logged, because it needs its result" wrong_use kv 100 cas --logged key 8 9
check "the workload get refuses --logged" wrong_use bench --clients 100 -w get

check "a put with --logged completes just before all replicas are killed" \
	kv 100 put --logged key last
for p in $pids; do kill -9 "$p"; done
for p in $pids; do within 60 gone "$p" || bail "a replica does not end"; done
pids=''
run_all
check "a value put with --logged survives the kill of all replicas" [ "$(kv 101 get key)" = last ]

check "a full database refuses a put with --logged" fill
check "all acknowledged --logged writes are stored in the full database" \
	[ "$(kv 101 list big | wc -l) $stored" = "20 20" ]

stop_all
rm -r db.? j.? status.?
start_all --service mvcc
check "mvcc: writes and reads with --logged are linearizable" linearizable
check "mvcc: writes complete with LOGGED replies" retry 120 counted
done_testing
