#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica restarts without a journal. It must not vote at first, must recover while the
# cluster runs, and its vote must then count.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=500ms Heartbeat=1s
start_cluster k k k k
check "a value is stored before the crash" kv put before one
records "$T/a.rec" 1 100
check "a hundred more records are stored" kv load "$T/a.rec"

crash 3
rm -rf "$T/$NAME-db3"
check "the replica is configured again after the loss of its instance and database" kernel_setconf 3
background monitor ip netns exec "${NS}3" pbftctl monitor --json
wait_until grep -q '"event":"snapshot"' "$T/monitor.log"
check "the replica comes up without --genesis" kernel_up 3
start_daemon 3
check "the restarted replica does not vote at first" \
	wait_until grep -q '"mute":true.*"event":"up"' "$T/monitor.log"
start_load one 100 400
check "the restarted replica votes again" wait_voting 3
check "the restarted replica sends the event recovered" \
	wait_until grep -q '"event":"recovered"' "$T/monitor.log"
check "the load ends without an error" wait_load
check "the restarted replica is active in a view" wait_active 3
check "the restarted replica has the same log as the others" agree head 0 1 2 3

in_ns 2 ip link set eth0 down
check "a put succeeds with a quorum that needs the restarted replica" kv put after two
check_is "gets succeed with a quorum that needs the restarted replica" \
	"$(kv get before) $(kv get after)" "one two"
agree_suite 0 1 3
