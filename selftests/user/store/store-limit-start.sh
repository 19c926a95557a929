#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The store's limit before the voters have voted on it. It must not depend on when a voter starts,
# or on the --map-size with which a voter restarts.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

journal_size=256M
seq 30 | sed "s/\$/\\t$(printf %050000d 0)/" >table

no_mismatch() { ! grep -h 'state digest mismatch' log.?; }
# A daemon logs the agreed limit when it executes the next batch.
has_voted() { kv 100 put first 1 && grep -q 'agreed on a store limit' log.0; }
is_full() { ! kv 100 put "more$((more += 1))" 1 2>err && grep -q full err; }
more=0

# A new cluster has voters with different --map-size, and one of them starts late.
for late in 16G 1M; do
	rm -rf db.* journal.* conf.* keys
	plain_cluster Window=128 CheckpointInterval=64 Heartbeat=1min
	boot 0 --genesis
	boot 1 --genesis
	boot 2 --genesis --map-size 1M
	kv 100 put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
	# Allow less than 30 seconds, which is how long the voters would wait for a silent one if
	# the cluster could be in the middle of an upgrade.
	check "the voters vote on the limit without waiting for a late one ($late)" \
		within 28 has_voted
	check "one small --map-size does not keep 1.5 MB from being stored ($late)" \
		kv 101 -q load table

	# No checkpoint has been taken, so all four now execute the log from its start.
	halt KILL 0 1 2
	boot 3 --genesis --map-size $late
	boot 2 --map-size 1M
	boot 1
	boot 0
	check "all acknowledged records survive a crash and the late voter's start ($late)" \
		kv 102 -q verify table
	for n in $(seq 70); do kv 100 del "$n.absent" 2>/dev/null; done
	caught_up
	check "no replica has computed a different state ($late)" no_mismatch
	stop_all
done

# Voters with the default --map-size have not voted on the limit. One of them is down, and another
# one restarts with a --map-size that the store already exceeds.
rm -rf db.* journal.* conf.* keys
plain_cluster
for m in 0 1 2; do boot $m --genesis; done
kv 101 -q load table || bail "the cluster does not answer: $(tail -n 1 log.0)"
for m in 0 1 2; do
	halt TERM $m
	size=16G
	[ $m != 2 ] || size=1M
	boot $m --map-size $size
	logs $m ': ready at' || bail "replica $m does not come back"
done
writes() { for n in $(seq 40); do seconds=60 kv 100 put "new$n" 1 || return 1; done; }
check "writes continue after one of three running voters lowers its --map-size" writes
check "that voter computes the same state as the others" no_mismatch
stop_all

# All voters crash before their first checkpoint, and restart with a size that the store exceeds.
# They must execute the log again under the limit that applied the first time.
rm -rf db.* journal.* conf.* keys
new_cluster Window=128 CheckpointInterval=64 Heartbeat=1min
for m in 0 1 2 3; do boot $m --genesis; done
kv 101 -q load table || bail "the cluster does not answer: $(tail -n 1 log.0)"
halt KILL 0 1 2 3
for m in 0 1 2 3; do boot $m --map-size 1M; done
check "acknowledged records survive a restart with a smaller --map-size" \
	kv 102 -q verify table
check "the smaller --map-size applies after the vote" within 120 is_full
stop_all

# The voters lose their databases in turn, and each restarts with a --map-size that the store
# exceeds. Each replays its journal from the start, and must apply the cluster's initial store limit
# while it does so.
rm -rf db.* journal.* conf.* status.* keys
plain_cluster Window=128 CheckpointInterval=64 Heartbeat=1min
for m in 0 1 2 3; do boot $m --genesis; done
kv 101 -q load table || bail "the cluster does not answer: $(tail -n 1 log.0)"
for m in 3 2 1; do
	halt TERM $m
	rm -r db.$m status.$m
	boot $m --map-size 1M
	within 120 has_voted || bail "the voters do not vote on the limit"
	caught_up
done
for _ in $(seq 70); do kv 100 put first 1 || bail "the cluster has stalled"; done
caught_up
check "voters with a new database and a smaller --map-size compute the same state" no_mismatch
stop_all

# The limit before the vote is the default, and never the daemon's own --map-size.
rm -rf db.* journal.* conf.* status.* keys
new_cluster
boot 0 --genesis --map-size 1M
check "the limit before the vote is the default" \
	within 60 at_least 0 state_limit $((16 << 30))
done_testing
