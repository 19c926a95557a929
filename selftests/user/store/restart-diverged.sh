#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica is stopped after its checkpoint has differed from the stable one, and before the repair.
# Replaying its journal then starts a state transfer before the daemon has bound its service.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

# start_null I: start replica I with the null service. Its state digest differs from that of replica
# 3, which has a real store, and it has no state that replica 3 could fetch for a repair.
start_null()
{
	"$bin/pbftd" --userspace -c cluster.conf -k "keys/replica-$1.key" --self "$1" \
		--journal "journal.$1" --service null >"log.$1" 2>&1 &
	pids="$pids $!"
}

start_store() { start 3 --journal journal.3 --journal-size 16M; }
has_begun() { grep -Eq '(begins|ready) at batch' log.3; }
has_begun_or_ended() { has_begun || gone "$pid"; }

new_cluster Window=16 CheckpointInterval=8 Heartbeat=200ms
# A store executes its first batch only beside other stores.
for n in 0 1 2 3; do start $n --journal journal.$n --journal-size 16M --genesis; done
within 120 at_least 3 checkpoint 8 || bail "the cluster does not begin"
stop_all
next=$((($(field 3 checkpoint) / 8 + 2) * 8))
# Start replica 2 last. Without it no checkpoint becomes stable, so replica 3 records its own digest
# first.
start_null 0
start_null 1
start_store
diverging=$pid
within 120 at_least 3 checkpoint $next || bail "replica 3 takes no checkpoint"
start_null 2
within 120 grep -q 'state digest mismatch' log.3 || bail "replica 3 does not diverge"
kill "$diverging"
within 60 gone "$diverging" || bail "replica 3 does not end"

start_store
within 120 has_begun_or_ended
check "a diverged replica restarts before its repair" has_begun
done_testing
