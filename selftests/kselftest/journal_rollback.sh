#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A journal is replaced by an intact but older copy. The peers must detect the rollback, and the
# replica must stop voting until it has recovered. A restart with the current journal must not
# trigger this.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../lib.sh"

# up I [OPTION...]: configure kernel replica I, and bring it up with its journal.
up()
{
	id=$1
	shift
	kernel_setconf "$id" && kernel_up "$id" --journal "$T/j$id" --journal-size 16M "$@"
}

# begin I: start replica I for the first time, in the kernel or in userspace.
begin()
{
	if in_kernel "$1"; then
		up "$1" --genesis && start_daemon "$1"
	else
		start_user "$1" --genesis --journal "$T/j$1" --journal-size 16M
	fi
}

# again I: restart replica I from its journal.
again()
{
	if in_kernel "$1"; then
		up "$1" && start_daemon "$1"
	else
		start_user "$1" --journal "$T/j$1" --journal-size 16M
	fi
}

# stop I: stop replica I as if it had crashed.
stop()
{
	if in_kernel "$1"; then
		crash "$1"
	else
		end "$(daemon_pid "$1")" KILL
		rm "$T/$NAME-status$1"	# so that the test does not read a stale status
	fi
}

# goes_back I CLIENT: copy replica I's journal, order more batches, and restart the replica on the
# copy. It must detect the rollback, and vote again under load from CLIENT.
goes_back()
{
	stop "$1"
	cp "$T/j$1" "$T/copy"
	check "replica $1 resumes from its journal" again "$1"
	check "and votes" wait_voting "$1"
	check_is "it has kept its votes" "$(field "$1" old)" false
	check "it takes part in more" kv put "more$1" yes
	agree_suite 0 1 2 3
	# Wait for two heartbeats, so that the replica has told its peers in a STATUS how many
	# journal records it has. They detect the rollback by that count.
	check "heartbeats pass" wait_field "$1" last_exec -ge $(($(field "$1" last_exec) + 2))
	stop "$1"
	mv "$T/copy" "$T/j$1"
	check "it comes up with the earlier copy" again "$1"
	check "and the rollback is detected" wait_field "$1" old = true
	start_load "load$1" "$2" 400
	check "it gets back to voting by itself" wait_voting "$1"
	check "the load ends without an error" wait_load
	agree_suite 0 1 2 3
	stop "$1"
	check "it comes up once more" again "$1"
	check "and votes" wait_voting "$1"
	check_is "from here on its journal holds all" "$(field "$1" old)" false
}

need_module
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=2s
KINDS="k k k u"
for id in 0 1 2 3; do
	begin $id || bail "replica $id: it does not begin"
done
wait_all wait_active
check "a put" kv put before one

background monitor ip netns exec "${NS}2" pbftctl monitor "$NAME"
goes_back 2 100
check "an event reports it" grep -q "^forgot $NAME: " "$T/monitor.log"
check "and the kernel's log" sh -c "dmesg | grep -q 'rollback detected: peers have seen votes'"
goes_back 3 101
check_is "nothing is lost" "$(kv get before)" one
