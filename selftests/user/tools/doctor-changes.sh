#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl doctor on a cluster from init and join, when the remedy is a change of the cluster or a
# new start. The test follows each remedy, and checks that it cures the fault.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

# only CODE: discard the other findings, which may advise other changes
only() { grep "^[a-z]* $1 " found >advice; mv advice found; }

# ---- too many machines are wiped before the cluster begins

init_cluster
for m in 0 1 2; do join_machine $m; done
within 120 grep -qsa -e '[0-9a-f]\{96\}-' "$(db 0)/members/joined.1" || bail "nonces are missing"
stop 1 2
rm -r m1 m2
for m in 1 2 3; do join_machine $m; done
check "doctor reports a cluster that cannot begin" finds 0 genesis 'begin with a new init'
anew --set InlineMax=1024
for m in 0 1 2 3; do join_machine $m; done
check "a new init cures that" well 0
app put key 1

# ---- journals that are missing

stop 0 1 2 3
for m in 1 2; do mv m$m/r/journal journal.$m; done
for m in 0 1 2 3; do run $m; done
check "doctor reports too many lost journals" finds 0 forgotten 'Start them with their journals'
stop 1 2
for m in 1 2; do mv journal.$m m$m/r/journal && run $m; done
check "their journals cure that" well 0

# ---- a wrong clock

stop 3
export LD_PRELOAD="$wrong_clock" CLOCK_AHEAD=3600
run 3
unset LD_PRELOAD
check "doctor reports a wrong clock" finds 0 clock 'replica 3 is 1.0h ahead'
stop 3
run 3
check "the right time cures that" cured 0 clock

# ---- a replacement that does not join

ctl invite "$(machine 4)" --replace 3
check "doctor reports the change that waits" finds 0 change 'for replica 4'
only change
check "the advised change withdraws it" follow_change
check "that cures it" cured 0 change
join_machine 4
finds 4 standby 'is a standby' || bail "machine 4 does not stand by"
stop 4

# ---- a replica forgets the generation of its keys, and the generations run out

votes 3 && ctl rotate-key m3 250
finds 0 generations || bail "replica 0 does not see the new generation"
# The replica would learn its generation from f + 1 peers, so all but one are stopped. A restart
# would not make them forget it for sure, because replica 0 may relay an earlier message to them.
stop 3 1 2
rm "$(db 3)/data.mdb"
run 3
check "doctor reports an old generation" finds 0 generation 'Replica 3 .*rotate-key NAME 250 there'
check "the advised rotation is accepted" within 120 ctl rotate-key m3 250
for m in 1 2; do run $m; done
check "it cures that" cured 0 generation
votes 1 2 3
check "doctor warns of the last generations" finds 0 generations 'pbftctl apply rekey'
only generations
check "the advised change is accepted" follow_change
check "it cures that" cured 0 generations

# ---- a standby that has missed that epoch, and another version of the protocol

with_fault no-tcp run 4
check "doctor reports a daemon that cannot fetch the new epoch" finds 0 member 'Serial = .*TCP'
stop 4
run 4
stop 3
with_fault version run 3
check "doctor reports another version of the protocol" finds 0 version 'Replica 3 .*same release'
stop 3
run 3
check "the same release cures that" cured 0 version
check "an open TCP port has cured the standby" cured 0 member
check "the standby has the new epoch" grep -qx 'Epoch = 2' "$(db 4)/members/cluster.conf"
stop 4
agree forget 4

# ---- another program has taken a replica's port

if [ -x /usr/bin/python3 ]; then
	stop 2
	/usr/bin/python3 -c 'import signal, socket, sys
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("127.0.0.3", int(sys.argv[1])))
print("bound", flush=True)
signal.pause()' "$port" >log.other &
	pids="$pids $!"
	logs other bound && run 2
	check "doctor reports the port that is in use" finds 2 endpoint 'apply move 2 ENDPOINT'
	check "the advised change is accepted" follow_change "s/ENDPOINT/$(machine 7)/"
	check "the replica votes at its new address" votes 2
else
	skip "doctor reports the port that is in use" "there is no python3"
fi

# ---- a path that drops large datagrams, and a slow one

stop 3
with_fault mtu:1399 run 3	# one byte less than Mtu
check "doctor reports a path that drops large datagrams" finds 0 large 'apply set Mtu=BYTES'
check "the advised change is accepted" follow_change s/BYTES/1200/
check "the lower Mtu cures that" cured 0 large
stop 3
with_fault delay:300 run 3
check "doctor warns of a long delay" finds 0 delay 'apply set Timeout=TIME'
check "the advised change is accepted" follow_change s/TIME/8s/
check "the longer Timeout cures that" cured 0 delay

# ---- the InlineMax of earlier releases

stop 3
run 3
votes 3
check "doctor notes that large requests wait for more flushes" finds 0 inline-max 'InlineMax=16384'
only inline-max
check "the advised change is accepted" follow_change
check "the higher InlineMax cures that" cured 0 inline-max

# ---- a Timeout that is shorter than the pauses of the machines

view() { pbftctl show m0 --json | sed -n 's/^ *"view": *\([0-9]*\).*/\1/p' | head -n 1; }

# paused COMMAND...: run the command, and meanwhile pause the current primary again and again
paused()
{
	"$@" &
	asking=$!
	until gone "$asking"; do
		now=$(view)
		primary=$(cat "pid.$((${now:-0} % 4))")
		kill -STOP "$primary"
		sleep 0.3
		kill -CONT "$primary"
	done
	wait "$asking"
}

# The timeout doubles with each view change, so each attempt begins a new epoch.
changes_views()
{
	agree set Timeout=20ms set Heartbeat=50ms rekey 2>warnings && votes 0 1 2 3 &&
		paused has_finding 0 views 'apply set Timeout=TIME'
}

keeps_view() { before=$(view) && paused lacks_finding 0 views && [ "$(view)" = "$before" ]; }

look=2
check "doctor reports that the views change" retry 120 changes_views
only views
check "the advised change is accepted" follow_change s/TIME/8s/
check "the longer Timeout cures that" retry 120 keeps_view
done_testing
