#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Partitions under load, made with blackhole routes: two halves without a quorum, a primary that
# can only send, and one that can only receive. The history must stay linearizable, and progress
# must resume when the network heals.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=500ms
start_cluster k k k k

# others PRIMARY: print the ids of the backups
others()
{
	echo "0 1 2 3" | sed "s/$1//"
}

# drop_inbound I: drop all packets to this replica
drop_inbound()
{
	for id in $(others "$1"); do
		cut_off "$id" "$1" || return 1
	done
}

goes_on()
{
	wait_field "$1" last_exec -ge $(($(field "$1" last_exec) + 30))
}

start_bench load 100-102 -s 3600 -d 2
check "load is under way" goes_on 0

halves()
{
	cut_off 0 2 3 && cut_off 1 2 3 && cut_off 2 0 1 && cut_off 3 0 1
}
check "the network is partitioned into two halves" halves

# Wait until each replica has sent many more packets, so that its timers have fired many times.
time_passes()
{
	for id in 0 1 2 3; do
		wait_field $id tx_packets -ge $(($(field $id tx_packets) + 40)) || return 1
	done
}

largest()
{
	for id in 0 1 2 3; do
		field $id "$1"
	done | sort -n | tail -n 1
}

# Wait before sampling the replicas' positions, because messages sent before the partition may still
# complete a commit or a view change.
check "messages from before the partition have had time to arrive" time_passes
at=$(largest last_committed)
highest=$(largest view)
for id in 0 1 2 3; do
	eval "active_$id='$(fields $id view pending)'"
done
background put ip netns exec "${NS}c" pbft-kv -c "$CONF" -i 103 \
	-k "$KEYS/client-103.key" -q -t "$WAIT_MAX" put meanwhile yes
put=$PID
background get ip netns exec "${NS}c" pbft-kv -c "$CONF" -i 104 \
	-k "$KEYS/client-104.key" -q -t "$WAIT_MAX" list
get=$PID
check "the replicas keep sending during the partition" time_passes
check_is "nothing is committed during the partition" "$(largest last_committed)" "$at"
check "no put is answered during the partition" alive "$put"
check "no read is answered during the partition, although two replicas agree" alive "$get"

# not_elsewhere I: succeed if replica I is still active in its earlier view, or is in a view change.
# Both are correct: a replica with a pending operation leaves its view, unless it had long lost
# contact with a quorum when the operation arrived, and that depends on the clients' speed. Two
# replicas alone must never enter a new view.
not_elsewhere()
{
	now=$(fields "$1" view pending) was=
	eval "was=\$active_$1"
	echo "view, pending: $was, then $now"
	[ "${now#* }" = true ] || [ "$now" = "$was" ]
}
for id in 0 1 2 3; do
	check "replica $id has not become active in another view" not_elsewhere $id
done
check "no replica has changed views repeatedly" test "$(largest view)" -le $((highest + 1))
diag "neither has a quorum: replica 2 is in view $(field 2 view), pending: $(field 2 pending)"
heal
check "execution resumes when the partition heals" goes_on 3
wait_all wait_active
check "the put from during the partition finishes" wait_until gone "$put"
check "the put from during the partition succeeds" wait "$put"
check "the read from during the partition finishes" wait_until gone "$get"
check "the read from during the partition succeeds" wait "$get"

find_primary 1
primary=$PRIMARY view=$VIEW
check "the primary can send, but receives nothing" drop_inbound "$primary"
other=$(((primary + 1) % 4))
check "the backups replace a primary that receives nothing" wait_view "$other" $((view + 1))
check "execution continues without the primary that receives nothing" goes_on "$other"
heal
check "the primary that received nothing joins the new view" wait_view "$primary" $((view + 1))

find_primary 1
primary=$PRIMARY view=$VIEW
# shellcheck disable=SC2046 # a word for each replica
check "the primary receives, but cannot send to replicas" cut_off "$primary" $(others "$primary")
other=$(((primary + 1) % 4))
check "the backups replace a primary that cannot send" wait_view "$other" $((view + 1))
check "execution continues without the primary that cannot send" goes_on "$other"
heal
check "the primary that could not send joins the new view" wait_view "$primary" $((view + 1))

kill -INT "$BENCH"
history_suite load
check "no replica stopped" running 0 1 2 3
agree_suite 0 1 2 3
