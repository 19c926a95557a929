#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tentative execution on kernel and userspace replicas. The history must be linearizable while
# primaries fail, which undoes batches, and while daemons are killed with a tentative batch. All
# must end with the same state.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history

# total COUNTER: print the sum of this counter over all replicas
total()
{
	sum=0
	for id in 0 1 2 3; do
		sum=$((sum + $(counter "$id" "$1")))
	done
	echo "$sum"
}

# beyond COUNTER VALUE: succeed if the sum of this counter over all replicas exceeds VALUE
beyond()
{
	[ "$(total "$1")" -gt "$2" ]
}

# lose_primary: cut the primary off until the others are in a later view, and then reconnect it
lose_primary()
{
	find_primary 3 || return 1
	at=$PRIMARY view=$VIEW
	link "$at" down
	for id in 0 1 2 3; do
		[ "$id" = "$at" ] || wait_view "$id" $((view + 1)) || return 1
	done
	link "$at" up
	wait_view "$at" $((view + 1))
}

PBFTD_OPTIONS=--tentative
make_net 4
make_conf 4 CheckpointInterval=8 Window=32 Timeout=500ms
start_cluster k u k u
client_suite 100
check "batches were executed before they were committed" beyond tentative 0

start_bench calm 100-103 -n 300
history_suite calm

start_bench views 100-103 -n 600
for turn in 1 2 3; do
	check "primary $turn is lost, under load" lose_primary
done
history_suite views
diag "$(total tentative) tentative, $(total undone) undone"

start_bench killed 100-103 -n 600
for id in 0 2 1; do	# replica 1 is in userspace, so it loses its votes with its daemon
	end "$(daemon_pid "$id")" KILL
	if in_kernel "$id"; then
		start_daemon "$id"
		check "daemon $id is killed, and binds again" wait_field "$id" bound = true
	else
		start_replica "$id"
		check "replica $id is killed, and comes back" wait_voting "$id"
	fi
done
history_suite killed
agree_suite 0 1 2 3
check "no replica stopped" running 0 1 2 3
