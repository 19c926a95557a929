#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Snapshots survive a restart of their daemons. A daemon that has lost its database must get the
# state from peers that were killed or stopped since, although the cluster is idle and makes no
# new checkpoint.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

SYNC=checkpoint	# the daemons' --sync mode; SIGNAL is the signal that stops them
SIGNAL=TERM

start_daemon()
{
	run_daemon "$1" pbftd --db "$T/$NAME-db$1" --sync "$SYNC"
}

# restart_daemons ID...: stop all these daemons, restart them, and wait until each has executed
# batch $HEAD
restart_daemons()
{
	for id; do
		end "$(daemon_pid "$id")" "$SIGNAL"
	done
	for id; do
		wait_field "$id" bound = false || return 1
		start_daemon "$id"
	done
	for id; do
		wait_field "$id" bound = true && wait_field "$id" last_exec -ge "$HEAD" || return 1
	done
}

lose_database()
{
	end "$(daemon_pid 3)" KILL
	rm -rf "$T/$NAME-db3"
	wait_field 3 bound = false || return 1
	start_daemon 3
	wait_field 3 bound = true
}

# Set HEAD to the sequence number of the last executed batch, and succeed if it lies shortly after a
# checkpoint, so that the votes of restarted daemons do not reach the next one. Otherwise order one
# more batch and fail, so that wait_until tries again. The test cannot predict HEAD, because the
# number of batches that a load takes varies between runs.
between_checkpoints()
{
	HEAD=$(field 0 last_exec)
	case $((HEAD % 16)) in [1-4]) return 0 ;; esac
	kv put filler "$HEAD" && agree head 0 1 2 3
	return 1
}

# survives NAME: restart daemons 0 to 2 and wipe the database of replica 3, which must then get the
# state back without any client request
survives()
{
	check "$1: the state is past the last checkpoint" wait_until between_checkpoints
	check "$1: the stable checkpoint is older than the state" field_is 0 h -lt "$HEAD"
	check "$1: three daemons restart" restart_daemons 0 1 2
	check "$1: the fourth daemon restarts without its database" lose_database
	check "$1: the fourth replica fetches the state and catches up" agree head 0 1 2 3
	check_is "$1: no checkpoint was made during the state transfer" \
		$(($(field 0 last_exec) / 16)) $((HEAD / 16))
}

make_net 4
# A replica that cannot get a state requests a new checkpoint after twice Timeout. Use a long
# Timeout, so that replica 3 must get the state from the existing snapshots.
make_conf 4 CheckpointInterval=16 Window=64 Timeout=30s BatchMax=1 Heartbeat=600s
start_cluster k k k k
# Store more batches than the log holds, so that the state cannot be rebuilt by replaying the log.
records "$T/a.rec" 1 205
check "more batches are stored than the log holds" kv load "$T/a.rec"
check "all replicas have executed the records" agree head 0 1 2 3
survives "stopped"

SYNC=always
check "the daemons restart with --sync always" restart_daemons 0 1 2 3
SIGNAL=KILL
start_load b 101 30
check "more records are stored" wait_load
check "all replicas have executed the additional records" agree head 0 1 2 3
survives "killed"
check "every record is there" kv verify "$T/a.rec"
agree_suite 0 1 2 3
