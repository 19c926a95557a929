#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Watches with and without a role meet a tentative batch, on kernel and userspace replicas. They must
# not see it before its commit, and must not turn tentative execution off.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# routes add|del: the backups cannot reach each other or the primary, so a batch executes at their
# votes but never prepares
routes()
{
	for from in 1 2 3; do
		for to in 0 1 2 3; do
			[ $from = $to ] || ip -n "$NS$from" route "$1" blackhole "$(address $to)" || return
		done
	done
}

# Replica 0 is in the kernel, and replica 1 in userspace.
note() { had0=$(counter 0 "$1") had1=$(counter 1 "$1"); }
has_risen() { field_is 0 "$1" -gt "$had0" && field_is 1 "$1" -gt "$had1"; }
has_printed() { grep -qF "$1" "$T/watch-$reader.log"; }
lacks() { ! has_printed "$1"; }

# put VALUE: write it, and wait until the watch and the status of both replicas show it
put()
{
	kv put a "$1" && wait_until has_printed "$1" || return
	last=$(field 0 last_exec)
	wait_until same last_exec last_exec 0 1 && wait_field 1 last_exec -ge "$last"
}

is_tentative()
{
	puts=$((${puts:-0} + 1))
	note tentative
	put "value-$puts." && has_risen tentative
}

# A busy daemon gets no tentative batch, so allow a few attempts, but fewer than a pause would last.
soon_tentative()
{
	for _ in 1 2 3 4 5 6 7 8; do
		! is_tentative || return 0
	done
	return 1
}

# Cut the backups off while no batch is in flight. Their daemons submit votes of their own at times.
isolate()
{
	note tentative
	last=$(field 0 last_exec)
	for id in 1 2 3; do wait_field $id last_exec -ge "$last" || return; done
	field_is 0 last_exec = "$last" && routes add || return
	field_is 0 tentative = "$had0" && note tentative && return
	routes del
	return 1
}

need_module
KINDS='k u k u'
make_net 4
make_conf 4 CheckpointInterval=16 Window=32 Timeout=600s TimeoutMax=600s Heartbeat=600s
add_admin
for i in 0 1 2 3; do
	if in_kernel $i; then set -- -i "$NAME"; else set -- --userspace --status "$T/$NAME-status$i"; fi
	background "pbftd-$i" ip netns exec "$NS$i" pbftd "$@" -c "$CONF" --service mvcc --genesis \
		-k "$KEYS/replica-$i.key" --db "$T/db$i" --journal "$T/journal$i" --journal-size 32M
	[ $i != 0 ] || first_daemon=$PID
done
wait_until has_roles || bail "cluster version 3 does not begin"
submit_change allow app read a assign 102 app >/dev/null || bail "a client gets no role"
# Without its key, the primary's daemon submits no vote that could take the place of the test's write.
end "$first_daemon"
background pbftd-0 ip netns exec "${NS}0" pbftd -i "$NAME" --service mvcc --db "$T/db0"
for reader in 101 102; do
	who="client $reader, $([ $reader = 101 ] && echo without || echo with) a role"
	background "watch-$reader" nsenter -n"/var/run/netns/${NS}c" pbft-kv -c "$CONF" -i $reader \
		-k "$KEYS/client-$reader.key" -t "$WAIT_MAX" watch a --rev 1
	watcher=$PID
	# Creating the watch is an ordinary read, which may cause a pause.
	{ put "first-$reader" && wait_until is_tentative; } || bail "no batch is tentative"

	# The watcher falls behind, so that its next poll arrives after the tentative batch has begun.
	kill -STOP "$watcher"
	last=$(field 0 last_exec)
	{ kv put a "missed-$reader" && wait_field 0 last_exec -gt "$last"; } || bail "the put fails"
	wait_until isolate || bail "the backups cannot be cut off"
	kv_as 103 put a "unsure-$reader" &
	writer=$!
	wait_until has_risen tentative || bail "the batch does not execute"
	note reads_held
	kill -CONT "$watcher"
	check "$who: both kinds of replica hold the poll" wait_until has_risen reads_held
	check "the watch does not show the uncommitted write" lacks "unsure-$reader"
	routes del
	check "the write commits" wait "$writer"
	check "the watch then shows it" wait_until has_printed "unsure-$reader"
	check "both kinds still execute tentatively" soon_tentative
	end "$watcher"
done
