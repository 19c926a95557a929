#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Fails each allocation site of the packet, timer, worker and daemon paths once, in a cluster
# that also loses links, replicas and state. The cluster must keep storing records, and no
# replica may stop. Needs kprobes: see ../failsites/failsites.c.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
. "$(dirname "$0")/../../lib-fail.sh"

# This many allocations succeed after each failure, so that the cluster can make progress.
APART=8

# The clients in this range of ids send requests whose MAC only the primary can verify.
FALSE_FIRST=110
FALSE_LAST=119
false_id=$FALSE_LAST
CLIENTS=100-$FALSE_LAST

set_up()
{
	in_ns "$1" pbftctl setconf "$NAME" "$CONF" --key "$KEYS/replica-$1.key"
}

journal_up()
{
	id=$1
	shift
	kernel_up "$id" --journal "$T/j$id" --journal-size 16M "$@"
}

# comes_up I: succeed if the replica is up, and otherwise try to bring it up
comes_up()
{
	field_is "$1" state = up && return
	set_up "$1"
	journal_up "$1"
	return 1
}

# Restart any daemon that has exited after an allocation failure.
keep_daemons()
{
	for id in 0 1 2 3; do
		if gone "$(daemon_pid $id)"; then
			start_daemon $id
		fi
	done
}

served()
{
	keep_daemons
	gone "$1"
}

# client PROGRAM ARGUMENT...: run a client program and return its status. Meanwhile restart any
# daemon that exits.
client()
{
	program=$1
	shift
	background client ip netns exec "${NS}c" "$program" -c "$CONF" -t "$WAIT_MAX" "$@"
	set -- "$PID"
	wait_until served "$1" && wait "$1"
}

# kv_client ID ARGUMENT...: run pbft-kv as this client
kv_client()
{
	id=$1
	shift
	client pbft-kv -i "$id" -k "$KEYS/client-$id.key" -q "$@"
}

# Store a few more records, which must succeed despite the failures.
works()
{
	records "$T/more.rec" $((written + 1)) $((written + 8))
	if ! kv_client 100 load "$T/more.rec"; then
		echo "no progress after:"
		tail -n 5 $FAIL/failed
		return 1
	fi
	written=$((written + 8))
}

# all_fail COMMAND...: repeat the command while each new allocation site fails once, until it
# reaches no new site. Every run must succeed.
all_fail()
{
	fail_all $APART softirq worker task
	while :; do
		had=$(places)
		"$@" && works || return 1
		[ "$(places)" -gt "$had" ] || break
	done
	fail_next
}

# while_failing CONDITION...: wait for the condition while each new allocation site fails once, and
# check that the cluster keeps working
while_failing()
{
	fail_all $APART softirq worker task
	until=$(($(now) + WAIT_MAX * 1000))
	until "$@"; do
		if [ "$(now)" -ge "$until" ]; then
			for id in 0 1 2 3; do
				echo "replica $id: $(fields $id last_exec h view pending mute fetching)"
			done
			return 1
		fi
		works || return 1
	done
	fail_next
}

# in_later_view I V: succeed if replica I is active in a view after V
in_later_view()
{
	# shellcheck disable=SC2046 # two words
	set -- "$2" $(fields "$1" view pending)
	[ "${2:-0}" -gt "$1" ] && [ "${3-}" = false ]
}

# takes_part I SEQ: succeed if replica I has executed batch SEQ, and votes
takes_part()
{
	# shellcheck disable=SC2046 # three words
	set -- "$2" $(fields "$1" last_exec pending mute)
	[ "${2:-0}" -ge "$1" ] && [ "${3-} ${4-}" = "false false" ]
}

# others I: print the id of a replica other than I.
others()
{
	echo $((($1 + 1) % 4))
}

# is_back I WHAT: check that replica I catches up and votes again after the fault WHAT.
is_back()
{
	check "$2: the replica catches up and votes again" while_failing takes_part "$1" \
		"$(field "$(others "$1")" last_exec)"
	check "$2: no replica has stopped" running 0 1 2 3
}

all_watched()
{
	[ "$(grep -c "^snapshot" "$T/monitor.log")" -eq 4 ]
}

lose_primary()
{
	view=$(field 1 view)
	lost=$((view % 4))
	link $lost down
	check "the primary is lost: a backup enters a later view" \
		while_failing in_later_view "$(others $lost)" "$view"
	link $lost up
	is_back $lost "the primary is lost"
}

# Make a replica miss more than a window, so that it needs a state transfer.
miss_much()
{
	link "$1" down
	check "replica $1 is cut off for more than a log window" \
		while_failing field_is "$(others "$1")" h -gt $(($(field "$1" last_exec) + 40))
	link "$1" up
	is_back "$1" "after a long disconnection"
}

# restart I WHAT: bring replica I up after the fault WHAT while allocations fail, and check that it
# rejoins.
restart()
{
	fail_all $APART softirq worker task
	check "$2: the replica comes up" wait_until comes_up "$1"
	is_back "$1" "$2"
}

# Store and read back a value that does not fit into one datagram.
large_value()
{
	kv_client 101 load "$T/large.rec" && kv_client 101 verify "$T/large.rec"
}

# Run several clients that read and write the same few keys over one socket, and check that their
# history is linearizable.
readers()
{
	rm -f "$T/history"
	client pbft-bench --keys "$KEYS" --clients 103-108 --one-socket --warmup 0 -n 200 \
		-w mix --key-space 5 --history "$T/history" || return 1
	cat "$T/history" >>"$T/histories"
	check-history "$T/histories"
}

# recovers I: succeed if the replica has recovered, and otherwise request a recovery
recovers()
{
	field_is "$1" recovery = "done" && return
	in_ns "$1" pbftctl recover "$NAME"
	return 1
}

# Send requests whose MAC is wrong for the backups. Take the next client each time, because the
# replicas suspect a client for a long time after one such request. The run lasts for several view
# changes.
false_client()
{
	false_id=$((false_id < FALSE_LAST ? false_id + 1 : FALSE_FIRST))
	background client ip netns exec "${NS}c" faulty-client -c "$CONF" \
		-k "$KEYS/client-$false_id.key" --service kv --light -s $((DEADLINE / 10)) macs-primary
	set -- "$PID"
	wait_until served "$1" && wait "$1"
}

# probation_failed: succeed if an allocation has failed in pbft_suspect_inherit(), where a replica
# starts to suspect a client. Otherwise send another request with invalid MACs, and fail.
probation_failed()
{
	grep -q pbft_suspect_inherit $FAIL/failed && return
	false_client
	return 1
}

# List the module's allocation sites that have not failed.
never_failed()
{
	awk '{ print $2, $3 }' $FAIL/failed | sort -u >"$T/failed"
	# shellcheck disable=SC2046 # many words
	alloc-sites "$(module_file)" $(cat $FAIL/functions) >"$T/sites"
	grep -v -x -F -f "$T/failed" "$T/sites" >"$T/never"
	diag "failed, by who asked for memory:$(cut -d ' ' -f 1 $FAIL/failed | sort | uniq -c |
		tr -s ' \n' ' ')"
	diag "$(wc -l <"$T/sites") calls of what allocates, $(wc -l <"$T/never") never failed:"
	diag "$(cat "$T/never")"
}

need alloc-sites check-history pbftctl pbftd pbft-kv pbft-bench faulty-client
need_failsites
need_module
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=$((DEADLINE * 10))ms Heartbeat=1s
KINDS="k k k k"
for id in 0 1 2 3; do
	check "replica $id is configured" set_up $id
	check "replica $id comes up" journal_up $id --genesis
done
for_kind k start_daemon
wait_all wait_active
monitors=
for id in 0 1 2 3; do
	background monitor ip netns exec "$NS$id" pbftctl monitor
	monitors="$monitors $PID"
done
check "a monitor is attached to each replica" wait_until all_watched

printf 'large\t%s\n' "$(head -c 20000 /dev/zero | tr '\0' x)" >"$T/large.rec"
written=0
check "ordinary writes succeed while allocations fail" all_fail true
check "large values are stored and read while allocations fail" all_fail large_value
check "reads and writes stay linearizable while allocations fail" all_fail readers
check "the cluster serves while allocations fail and the backups reject a client's MACs" \
	all_fail false_client
check "suspecting a client fails for lack of memory" while_failing probation_failed
check "no replica stops when suspecting a client fails" running 0 1 2 3
check "a replica completes a recovery while allocations fail" while_failing recovers 0
lose_primary
miss_much 2
crash 1 KILL
restart 1 "after a crash"
crash 3 KILL
rm -rf "$T/$NAME-db3" "$T/j3"
restart 3 "after the loss of journal and database"
keep_daemons
records "$T/all.rec" 1 $written
check "all $written records are there" kv verify "$T/all.rec"
agree_suite 0 1 2 3
check "listeners are notified of events lost for lack of memory" \
	grep -q "events were lost" "$T/monitor.log"
for pid in $monitors; do
	end "$pid"
done
never_failed
cleanup
check "the module is unloaded: nothing of it is in use" wait_until unload_module
