#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The store's size limit must change at the same point in the log on all replicas, also while one is
# down.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

journal_size=16M
value=$(printf %050000d 0)

# limit_is BYTES MACHINE...: succeed if the last agreed store limit in each machine's log is BYTES
limit_is()
{
	bytes=$1
	shift
	for m; do
		grep 'agreed on a store limit' "log.$m" | tail -n 1 | grep -q "of $bytes bytes" ||
			return 1
	done
}

restart()
{
	halt TERM "$1"
	cat "log.$1" >>logs
	boot "$1" --map-size "$2"
	logs "$1" ': ready at' || bail "replica $1 does not come back"
}

refused() { ! kv 100 put "$1" "$value" 2>err && grep -q full err; }
deletes() { for n in $(seq 20); do kv 101 del "key$n" || return 1; done; }
no_mismatch() { ! grep -h 'state digest mismatch' logs log.?; }

new_cluster Window=16 CheckpointInterval=8 Timeout=500ms
for i in 0 1 2 3; do boot $i --map-size 1M --genesis; done
check "the voters agree on the limit" within 120 limit_is 1048576 0 1 2 3
for n in $(seq 20); do kv 100 put "key$n" "$value" || bail "the store does not take 1 MB"; done
check "the store is full" refused more
ctl syncconf ./db.0 cluster.conf >out
check "the voters' own client ids are not reported as configuration" [ ! -s out ]

halt KILL 3
restart 0 4M
restart 1 4M
check "with one voter down, two larger --map-size do not raise the limit" refused more
restart 2 4M
check "three voters with a larger --map-size raise the limit" within 120 limit_is 4194304 0 1 2
check "a value is stored under the raised limit" kv 100 put more "$value"
boot 3 --map-size 1M
check "a replica with a smaller --map-size adopts the agreed limit" within 120 limit_is 4194304 3

restart 0 1M
check "two smaller --map-size lower the limit in an idle cluster" within 120 limit_is 1048576 0 1 2 3
check "the store is full again" refused again
check "keys can be deleted from a store above its limit" deletes
check "no replica has diverged through the changes of the limit" no_mismatch

stop_all
rm -rf db.* journal.* conf.*
found
for i in 0 1 2 3; do boot $i --map-size 1M --genesis; done
check "a cluster with administrators agrees on the limit" within 120 limit_is 1048576 0 1 2 3
members >out
check "the cluster with administrators begins a new epoch" change rekey
for i in 0 1 2; do votes 0 1 2 3 && restart $i 2M; done
check "the limit can be raised in the new epoch" within 120 limit_is 2097152 0 1 2 3
check "no replica has diverged in the new epoch" no_mismatch
done_testing
