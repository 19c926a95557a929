#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The replicas of a new cluster start one by one, the first primary last, each after the
# previous one's timeouts have passed. A single replica must not leave its view, but a quorum
# does. All must end in the same view.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbftctl pbftd pbft-kv
need_module
KINDS="k k k k"
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=300ms Heartbeat=2s
for id in 3 2; do
	check "replica $id starts" start_replica "$id" --genesis
	# Let the replica's timeout of 4.3 s pass. It sends a STATUS to each of three peers every
	# 0.8 s, so wait for 18 packets.
	check "the started replica runs for longer than its timeout" \
		wait_field "$id" tx_packets -ge 18
	check_is "without a quorum a replica starts no view change" "$(field "$id" view_changes)" 0
done
check "replica 1 starts" start_replica 1 --genesis
for id in 3 2 1; do
	check "replica $id starts a view change once a quorum runs without the primary" \
		wait_field "$id" view_changes -ge 1
done
check "replica 0 starts" start_replica 0 --genesis
check "a client is served" kv put alpha one
wait_all wait_active
check_is "a get returns the stored value" "$(kv get alpha)" one
records "$T/one.rec" 1 100
check "100 more records are stored" kv load "$T/one.rec"
agree_suite 0 1 2 3
