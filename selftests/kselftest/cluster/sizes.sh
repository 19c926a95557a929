#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Clusters of 7, 10 and 31 kernel replicas must serve clients before and after losing f
# replicas, including the primary. MOST_REPLICAS limits the size on slow kernels.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

# of KIND N LOST RECORDS [SETTING...]: test a cluster of N replicas of this kind (see lib.sh). It
# stores RECORDS records before and after its first LOST replicas are cut off.
of()
{
	kind=$1 n=$2 lost=$3 records=$4
	shift 4
	[ $# -gt 0 ] || set -- "Timeout=$((DEADLINE / 40))s"
	make_net "$n"
	rm -rf "$T/$NAME.keys"
	make_conf "$n" CheckpointInterval=16 Window=64 Heartbeat=60s "$@"
	# shellcheck disable=SC2046 # a word for each replica
	start_cluster $(yes "$kind" | head -n "$n")
	records "$T/one.rec" 1 "$records"
	check "n = $n: $records records are stored" kv load "$T/one.rec"
	# shellcheck disable=SC2046 # a word for each replica
	check "n = $n: all replicas have executed the same batches" agree head $(seq 0 $((n - 1)))
	id=0
	while [ $id -lt "$lost" ]; do
		in_ns $id ip link set eth0 down
		id=$((id + 1))
	done
	check "n = $n: with $lost replicas cut off, $records records are stored" \
		kv load "$T/one.rec"
	check "n = $n: a remaining replica is in a later view" wait_view "$lost" "$lost"
	# shellcheck disable=SC2046 # a word for each replica
	check "n = $n: the remaining replicas have executed the same batches" \
		agree head $(seq "$lost" $((n - 1)))
	# shellcheck disable=SC2046 # a word for each replica
	check "n = $n: no replica has stopped" running $(seq 0 $((n - 1)))
	cleanup
}

of k 7 2 60
of n 10 3 60
# Cut off only one replica although ten are tolerated, because view changes among 31 are slow.
# On one emulated processor a request takes seconds, which the timers must allow for. Otherwise the
# retransmissions of needless view changes take all of that processor.
if [ 31 -le "${MOST_REPLICAS:-31}" ]; then
	of n 31 1 20 "Timeout=$((DEADLINE / 8))s" StatusInterval=5s
else
	skip "n = 31" "more than $MOST_REPLICAS replicas take hours on this kernel"
fi
