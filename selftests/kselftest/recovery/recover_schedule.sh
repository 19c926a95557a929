#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Scheduled proactive recovery. All replicas, kernel and userspace, must recover in turn, each in
# its own time slots. The slots are measured by the timestamps of batches ("agreed time").
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

SLOT=${SLOT:-10}	# seconds in each replica's time slot; the recovery period has four slots

make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s Recovery=$((4 * SLOT))s
start_cluster k k k u
check_is "showconf prints the recovery period" \
	"$(in_ns 0 pbftctl showconf "$NAME" | sed -n 's/^Recovery = //p')" "$((4 * SLOT))s"
for id in 0 1 2; do
	background "monitor$id" ip netns exec "$NS$id" pbftctl monitor "$NAME" --json
done

# all_recovered: succeed if every replica has completed a scheduled recovery. Each call sends a put,
# because batches advance the agreed time on which the schedule is based.
all_recovered()
{
	tick=$((${tick:-0} + 1))
	kv put "tick$((tick % 40))" "$tick" || return 1
	for id in 0 1 2 3; do
		[ "$(fields "$id" recovery recovery_scheduled pages_damaged)" = "done true 0" ] ||
			return 1
	done
	# Also wait until each monitor has seen a recovery, because a replica may have had its first
	# one before its monitor listened.
	for id in 0 1 2; do
		grep -q recovery-begun "$T/monitor$id.log" || return 1
	done
}

check "all replicas complete a scheduled recovery" wait_until all_recovered
for id in 0 1 2 3; do
	check "replica $id has new keys" field_is $id key_id -ge 1
done

# turns: for each recovery that began, print the replica, the slot according to the agreed time, and
# the slot according to the wall clock, which applies in an idle cluster
turns()
{
	for id in 0 1 2; do
		grep -o '"time":[0-9]*\|"event":"[a-z-]*"\|"received":[0-9]*' \
			"$T/monitor$id.log" | tr -d '"' | awk -F: -v id="$id" -v slot="$SLOT" '
			function turn(ns) {
				return int(substr(ns, 1, length(ns) - 9) / slot) % 4
			}
			$1 == "time" { time = $2 }
			$1 == "event" { event = $2 }
			$1 == "received" && event == "recovery-begun" {
				print id, turn(time), turn($2)
			}'
	done
}

turns >"$T/turns"
# shellcheck disable=SC2016 # the program is for awk
check "each kernel replica begins its recoveries in its own time slots" \
	awk '$1 != $2 && $1 != $3 { bad = 1 } END { exit bad || NR < 3 }' "$T/turns"
diag "$(cat "$T/turns")"

for id in 0 1 2 3; do
	field "$id" key_id >"$T/key$id"
done

# all_again: succeed if every replica has rotated its keys again, and so has begun another recovery
all_again()
{
	for id in 0 1 2 3; do
		field_is "$id" key_id -gt "$(cat "$T/key$id")" || return 1
	done
}

check "all replicas begin another recovery in an idle cluster" wait_until all_again
check "the recoveries have caused no view change" field_is 0 view = 0
agree_suite 0 1 2 3
