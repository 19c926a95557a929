#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# When a replica or its cluster is stalled, the log and the status file must report once why,
# and what to do.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

start_again() { for i in 0 1 2 3; do start $i --journal j.$i --journal-size 20M "$@"; done; }
logged() { grep -q -e "$2" "log.$1"; }
waits_for() { field "$1" waits_for | grep -q -e "$2"; }
shows() { "$bin/pbftctl" show "./db.$1" | grep -q -e "$2"; }
client_reports() { kv 100 -t 2 put key value 2>&1 | grep -q -e "$1"; }
works() { kv 100 put key value 2>/dev/null; }

new_cluster
start_again
check "new replicas without --genesis: the log recommends --genesis" \
	within 60 logged 0 'start them with --genesis'
check "new replicas without --genesis: the status file gives the reason" \
	within 60 waits_for 0 'no record of earlier votes'
check "new replicas without --genesis: pbftctl show recommends --genesis" \
	within 60 shows 0 'start them with --genesis'
check "new replicas without --genesis: the client recommends --genesis" \
	within 60 client_reports 'no vote comes from .* --genesis'
check "new replicas without --genesis: none logs that it is ready" sh -c '! grep -q ready log.?'
stop_all
start_again --genesis
check "--genesis with journals of an earlier start: the log says what to remove" \
	within 60 logged 0 'remove their journals (here j.0)'
stop_all
rm -rf j.? db.?
start_again --genesis
check "the cluster serves with --genesis and new journals" works
check "a replica logs that it is ready after a start with --genesis" within 60 logged 0 ready

mark=$(wc -l <log.0)
n=0
for p in $pids; do
	n=$((n + 1))
	[ $n -le 2 ] || kill -9 "$p"
done
check "two of four replicas are down: the log of a peer names them" \
	within 60 logged 0 'replicas 2 and 3;'
check "two of four replicas are down: the status file reports too few replicas" \
	within 60 waits_for 0 'too few replicas'
for i in 2 3; do start $i --journal j.$i --journal-size 20M; done
check "the log reports when enough replicas are reachable again" \
	within 60 logged 0 'enough replicas are reachable'
check "the cluster serves when the two replicas are back" works
check "the outage takes fewer than 40 lines of the log" [ $(($(wc -l <log.0) - mark)) -lt 40 ]
n=0
while [ $n -lt 9 ]; do kv 100 put key $n || bail "no answer"; n=$((n + 1)); done
within 60 at_least 0 h 8 || bail "replica 0 has no stable checkpoint"
stop_all

# other NAME K L: restart replica 0 with CheckpointInterval K and Window L, which differ from those
# in its journal. Succeed if it exits with an error that names the setting NAME.
other()
{
	sed "s/^CheckpointInterval.*/CheckpointInterval = $2/; s/^Window.*/Window = $3/" \
		cluster.conf >other.conf
	conf=other.conf
	start 0 --journal j.0
	conf=''
	within 60 gone "$pid" && logged 0 "a different $1 setting:"
}
# The window must not shrink, because replay could then reach a batch beyond it first.
check "the log names a CheckpointInterval that differs from the journal's" \
	other CheckpointInterval 5 20
stop_all

rm -rf db.? status.?
for i in 0 1 2; do start $i --genesis; done
start 3 --genesis --generation 5
replica3=$pid
within 60 works || bail "the cluster does not answer"
uses() { at_least 3 key_id "$1"; }
within 60 uses 5 || bail "replica 3 does not use generation 5"
n=0
while [ $n -lt 20 ]; do kv 101 put key $n || bail "no answer"; n=$((n + 1)); done
all_have 20
kill -9 "$replica3"
within 60 gone "$replica3" || bail "replica 3 does not end"
rm -rf db.3 status.3
start 3
check "a replica that lost its database learns its key generation from its peers" within 60 uses 5
check "a peer logs that the replica uses an outdated key generation" \
	within 60 grep -q 'went back from generation 5 of its keys' log.0 log.1 log.2
follows() { works && at_least 3 last_exec "$(field 0 h)" && at_least 3 last_exec 20; }
check "the replica that lost its database catches up" within 60 follows
stop_all

rm -rf db.? status.?
for i in 0 1 2 3; do start $i --genesis; done
slow=$pid
within 60 works || bail "the cluster does not answer"
all_have 1
"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-103 -w put --value-size 8000 -d 8 \
	-s 600 -t 120 --warmup 0 >bench.out 2>&1 &
load=$! began=$(date +%s)
pids="$pids $load"
n=0
while [ $n -lt 12 ] && ! gone $load; do
	ahead=$(($(field 0 last_exec) + 60))
	kill -STOP "$slow"
	within 60 at_least 0 last_exec $ahead || bail "too little happens: $(tail -n 1 bench.out)"
	kill -CONT "$slow"
	within 1 at_least 3 last_exec $ahead
	n=$((n + 1))
done
kill $load
check "a replica falls behind $n times in a row: the log says so" within 60 logged 3 'behind: '
# Compute how often "behind" may have been logged. After five seconds without a state transfer the
# replica counts as caught up, and may log that message again.
most=$((1 + ($(date +%s) - began) / 5))
check "a replica does not log each time that it falls behind" \
	[ "$(grep -c 'behind: ' log.3)" -le $((most > 3 ? most : 3)) ]
check "a replica logs when it has caught up" within 60 logged 3 'caught up'
stop_all

rm -rf db.? status.?
for i in 0 1 2; do start $i --genesis; done
export CLOCK_AHEAD=3600 LD_PRELOAD="$wrong_clock"
start 3 --genesis
unset LD_PRELOAD
offset_logged() { works && logged 3 'clock is 3[56][0-9][0-9] s ahead of'; }
check "a replica with a wrong clock logs the offset" within 60 offset_logged
check "the status file of a replica with a wrong clock shows that it refuses to vote" \
	within 60 waits_for 3 'refuses to vote'
check "pbftctl show reports that a replica with a wrong clock refuses to vote" \
	within 60 shows 3 'refuses to vote'
clock_named() { "$bin/pbftctl" doctor ./db.0 --time 1 | grep -q 'clock of replica 3 is 1.0h ahead'; }
check "pbftctl doctor on a peer reports the wrong clock" within 120 clock_named
done_testing
