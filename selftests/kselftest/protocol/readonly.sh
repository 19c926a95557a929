#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests read-only requests, which replicas answer without ordering them, on kernel and userspace
# replicas. The history must be linearizable under concurrent writes, also while one replica is down
# or is fetching its state, and a quorum must eventually answer a client's read.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history

reads()
{
	total=0
	for id; do
		total=$((total + $(counter "$id" reads)))
	done
	echo "$total"
}

# Succeed if a get is answered without being ordered. The caller retries, because on a busy machine
# a read may time out and fall back to ordering.
read_unordered()
{
	ordered=$(counter 0 ops)
	[ "$(kv get alpha)" = one ] && agree head 0 1 2 3 && [ "$(counter 0 ops)" -eq "$ordered" ]
}

make_net 4
make_conf 4 ReadOnly=yes CheckpointInterval=8 Window=32
start_cluster k u k u
check_is "show reports that ReadOnly is on" "$(field 0 read_only)" 1
check "a value is stored" kv put alpha one
before=$(reads 0 2)
for _ in 1 2 3 4 5; do
	check_is "get returns the value" "$(kv get alpha)" one
done
check "kernel replicas have answered read-only requests" [ "$(reads 0 2)" -gt "$before" ]
check "a read-only request adds no operation to the log" retry "$WAIT_MAX" read_unordered
client_suite 100

start_bench calm 100-103 -n 400
history_suite calm

crash 2
rm -rf "$T/$NAME-db2"
start_bench one_less 100-103 -n 200
history_suite one_less

start_bench back 100-103 -n 400
check "the replica starts again, without its state" start_replica 2
history_suite back
agree_suite 0 1 2 3
