#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Under load, daemons are killed, restarted, paused and resumed at random. Nothing may be lost, and
# the history must stay linearizable. SEED replays the choices. Daemons 0 and 1 get their batches
# through a shared-memory ring, daemon 2 disables the ring, and daemon 3 cannot lock the memory for
# one.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

start_daemon()
{
	case $1 in
	2) daemon="pbftd --no-ring" ;;
	3) daemon="no-memlock pbftd" ;;
	*) daemon=pbftd ;;
	esac
	# shellcheck disable=SC2086 # two words
	run_daemon "$1" $daemon --db "$T/$NAME-db$1"
}

need pbft-bench check-history no-memlock
diag "SEED=$SEED"
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=2s
start_cluster k k k k
start_bench load 100-102 -s 3600 -d 2

goes_on()
{
	wait_field "$1" last_committed -ge $(($(field "$1" last_committed) + 20))
}

random=$SEED
round=1
while [ $round -le "${ROUNDS:-6}" ]; do
	random=$(((random * 1103515245 + 12345) & 0x7fffffff))
	id=$((random / 65536 % 2 + round % 2 * 2))
	if [ $((random / 1048576 % 2)) -eq 0 ]; then
		end "$(daemon_pid $id)" KILL
		check "round $round: daemon $id is killed, and the other replicas continue" \
			goes_on $(((id + 1) % 4))
		start_daemon $id
		check "round $round: the restarted daemon binds to its instance" \
			wait_field $id bound = true
	else
		kill -STOP "$(daemon_pid $id)"
		check "round $round: daemon $id is paused, and the other replicas continue" \
			goes_on $(((id + 1) % 4))
		kill -CONT "$(daemon_pid $id)"
	fi
	check "round $round: replica $id catches up" goes_on $id
	round=$((round + 1))
done

for id in 0 1 2 3; do
	kill -STOP "$(daemon_pid $id)"
done
check "with all daemons paused, batches commit but are not executed" \
	wait_field 0 last_committed -gt "$(field 0 last_exec)"
for id in 0 1 2 3; do
	kill -CONT "$(daemon_pid $id)"
done
check "the cluster continues when all daemons resume" goes_on 0
kill -INT "$BENCH"
history_suite load
check "no replica stopped" running 0 1 2 3
agree_suite 0 1 2 3
check "daemon 0 has received batches through the ring" field_is 0 daemon_ring -gt 0
check "daemon 0 has returned results through the answer ring" field_is 0 daemon_ring_answers -gt 0
check "a daemon with --no-ring does not use the ring" field_is 2 daemon_ring -eq 0
check "a daemon that cannot lock memory does not use the ring" field_is 3 daemon_ring -eq 0
check "a daemon that cannot lock memory names RLIMIT_MEMLOCK in its log" \
	grep "receiving batches by netlink, .*RLIMIT_MEMLOCK" "$T/pbftd-$NAME-3.log"
