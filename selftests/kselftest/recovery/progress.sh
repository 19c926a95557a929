#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica that has lost everything fetches the state over a slow link. Both pbftctl show and
# pbftctl wait must display the progress.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

tap_longest_pause=10	# keep wait_until polling quickly, because the progress is visible only briefly
need tc
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=1s Heartbeat=1s
start_cluster k k k k

crash 3
rm -rf "$T/$NAME-db3"
records "$T/a.rec" 1 800
check "800 records are stored without the fourth replica" kv load "$T/a.rec"
# Packed records may take few batches, and the replica would then catch up from its peers' logs.
beyond_log() { kv load "$T/a.rec" && field_is 0 h -ge 192; }
check "the others' logs no longer begin with the first batch" wait_until beyond_log

# Save the JSON and the text output of pbftctl show, and succeed if a transfer was in progress
# during both. The daemon is stopped meanwhile, so it can neither start nor finish a transfer. The
# module can still choose a newer checkpoint, and then discards the progress. The JSON is therefore
# read last: if it shows progress, then so must the text.
fetch_shown()
{
	kill -STOP "$(daemon_pid 3)"
	wait_until grep -q '^State:.T' "/proc/$(daemon_pid 3)/status"
	in_ns 3 pbftctl show "$NAME" >"$T/show.log"
	in_ns 3 pbftctl show "$NAME" --json >"$T/show"
	kill -CONT "$(daemon_pid 3)"
	grep -q '"fetch_total"' "$T/show" && return
	sleep 0.2
	return 1
}

number()
{
	sed -n 's/.*"'"$1"'": *\([0-9]*\).*/\1/p' "$T/show"
}

check "the link of the fourth replica is slowed down" \
	in_ns 3 tc qdisc replace dev eth0 root netem delay 300ms
check "the fourth replica is configured again" kernel_setconf 3
check "the fourth replica comes up without --genesis" kernel_up 3
start_daemon 3
background wait ip netns exec "${NS}3" pbftctl wait "$NAME" --synced --voting --progress \
	--timeout "$WAIT_MAX"
WAIT=$PID
check "show --json prints the progress of the state transfer" wait_until fetch_shown
check "the fetched bytes do not exceed the total" \
	test "$(number fetch_done)" -le "$(number fetch_total)"
check "show prints the progress of the state transfer as text" \
	grep -q 'target [0-9]* ([0-9]*% of [0-9]* bytes here)' "$T/show.log"
check "the link is fast again" in_ns 3 tc qdisc del dev eth0 root
check "wait --progress finishes after the state transfer" wait_until gone "$WAIT"
wait "$WAIT"
check_is "wait --progress exits with status 0" $? 0
check "wait --progress has printed a progress bar" \
	grep -q 'state after [0-9]* \[#* *\]  *[0-9]*% of [0-9]* bytes' "$T/wait.log"
check "show prints no progress after the state transfer" sh -c "! ip netns exec ${NS}3 \
	pbftctl show $NAME --json | grep -q fetch_total"
agree_suite 0 1 2 3
