#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The daemon of a kernel replica logs the same events in the same words as a userspace replica, also
# those that it has missed. Replica 1 is the one in userspace.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# words BEGINNING I...: print the different lines with which these daemons have logged an event,
# without their numbers and ages
words()
{
	beginning=$1
	shift
	for id; do
		grep -o "$beginning.*" "$T/pbftd-$NAME-$id.log"
	done | sed 's/ ([0-9]* s ago)$//; s/[0-9][0-9]*/N/g' | sort -u
}

alike()
{
	words "$1" 0 2 3 >"$T/kernel"
	words "$1" 1 >"$T/user"
	[ -s "$T/user" ] && diff "$T/kernel" "$T/user"
}

# Cut the primary off until it misses its quorum, and the others have replaced it.
depose()
{
	find_primary 2
	link "$PRIMARY" down
	wait_view $(((PRIMARY + 1) % 4)) $((VIEW + 1))
	within 10 daemon_logged "$PRIMARY" "quorum lost: .* view $VIEW,"
	link "$PRIMARY" up
	wait_view "$PRIMARY" $((VIEW + 1))
}

both_lose_quorum() { depose && alike 'quorum lost'; }
knows_generation() { in_ns "$1" pbftctl show "$name" | grep -q '^  replica 2.*generation 3'; }
progress_until() { kv put key value && "$@"; }
unnamed() { kernel_log | grep "instance $NAME:" | grep -v "^\(\[[^]]*\] \)\{0,1\}pbft: instance $NAME: "; }
journal() { echo "--journal=$T/journal$1 --journal-size=16M"; }

make_net 4
make_conf 4 CheckpointInterval=4 Window=8 Timeout=2s Heartbeat=1s
start_cluster k u k k

check "both kinds log a lost quorum" wait_until both_lose_quorum
check "both log the start of a view change" wait_until alike 'starting a view change'
check "both log the new view" wait_until alike 'entered view'

end "$(daemon_pid 3)"
find_primary 2
missed=$((VIEW + 1))
depose
wait_view 3 $missed
missed=$(field 3 view)
check "the kernel logs a view change" kernel_logged "instance $NAME: entered view $missed"
sleep 1
start_daemon 3
check "a daemon logs the view change that it has missed, with its age" \
	wait_until daemon_logged 3 "entered view $missed ([0-9]* s ago)"

end "$(daemon_pid 1)"
# shellcheck disable=SC2046 # two options
start_user 1 $(journal 1)
check "the userspace replica recovers its votes" wait_until progress_until daemon_logged 1 'recovered:'

in_ns 2 pbftctl rotate-key "$NAME" 3
for id in 0 1 3; do
	name=$NAME
	in_kernel $id || name=$T/$NAME-db$id
	wait_until knows_generation $id
done
crash 2
rm -r "$T/$NAME-db2"
# shellcheck disable=SC2046 # two options
start_replica 2 $(journal 2)
check "both log a peer's outdated keys" wait_until alike 'replica 2 is rejected for outdated'
check "kernel peers tell it its generation" wait_until daemon_logged 2 'seen generation 3 '
check "both log their recovery" wait_until progress_until alike 'recovered:'
check "both log the replay of their journal" alike 'journal in mode'

# Each start with a journal logs a line, and the module keeps 32.
end "$(daemon_pid 2)"
for _ in $(seq 33); do
	# shellcheck disable=SC2046 # two options
	in_ns 2 pbftctl down "$NAME" && kernel_up 2 $(journal 2)
done
start_daemon 2
check "a daemon says that it has missed too many events" \
	wait_until daemon_logged 2 'earlier events of the replica are missing here ([1-9]'
check_is "each line in the kernel's log names the module once" "$(unnamed)" ""
