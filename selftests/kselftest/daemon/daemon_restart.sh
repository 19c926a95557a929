#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Daemons are killed and restarted under load, first one and then all at once. No acknowledged write
# may be lost.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=2s
start_cluster k k k k

start_load one 100 400
check "load is under way" wait_until acked_reach one 40
end "$(daemon_pid 2)" KILL
check "an instance notices that its daemon was killed" wait_field 2 bound = false
check "the load continues without the killed daemon" wait_until acked_reach one 150
start_daemon 2
check "the restarted daemon binds to its instance" wait_field 2 bound = true
check "the load ends without an error" wait_load
check "all records are there" kv_as 101 verify "$T/one.rec"
check "the daemon has caught up" agree head 0 1 2 3

start_long_load two 102 400
check "a second load is under way" wait_until acked_reach two 40
for id in 0 1 2 3; do
	end "$(daemon_pid "$id")" KILL
done
check "the client is still running after all daemons are killed" alive "$LOAD"
for id in 0 1 2 3; do
	start_daemon "$id"
done
for id in 0 1 2 3; do
	wait_field "$id" bound = true
done
check "the load ends without an error" end_long_load two
check "all records of the second load are stored" kv_as 101 verify "$T/two.rec"
check "the records of the first load survive the kill of all daemons" kv_as 101 verify "$T/one.rec"
agree_suite 0 1 2 3
for id in 0 1 2 3; do
	check_is "replica $id did not stop" "$(field "$id" state)" up
done
