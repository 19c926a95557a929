#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A journal is replaced by an intact but older copy. The peers must detect the rollback, and the
# replica must stop voting until it has recovered. A restart with the current journal must not
# trigger this.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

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
	check "the replica votes after a restart from its current journal" wait_voting "$1"
	check_is "no rollback is reported for the current journal" "$(field "$1" old)" false
	check "a put succeeds after the journal was copied" kv put "more$1" yes
	agree_suite 0 1 2 3
	# Wait for two heartbeats, so that the replica has told its peers in a STATUS how many
	# journal records it has. They detect the rollback by that count.
	check "the replica executes two more batches" \
		wait_field "$1" last_exec -ge $(($(field "$1" last_exec) + 2))
	stop "$1"
	mv "$T/copy" "$T/j$1"
	check "the replica comes up with the older copy of its journal" again "$1"
	check "the rollback of the journal is detected" wait_field "$1" old = true
	start_load "load$1" "$2" 400
	check "the rolled-back replica resumes voting by itself" wait_voting "$1"
	check "the load ends without an error" wait_load
	agree_suite 0 1 2 3
	stop "$1"
	check "the replica restarts after recovering from the rollback" again "$1"
	check "the recovered replica votes after the restart" wait_voting "$1"
	check_is "no rollback is reported after the recovery" "$(field "$1" old)" false
}

need_module
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=2s
KINDS="k k k u"
for id in 0 1 2 3; do
	begin $id || bail "replica $id: it does not begin"
done
wait_all wait_active
check "a value is stored before the rollbacks" kv put before one

background monitor ip netns exec "${NS}2" pbftctl monitor "$NAME"
goes_back 2 100
check "a netlink event reports the rollback" grep -q "^forgot $NAME: " "$T/monitor.log"
check "the kernel's log reports the rollback" \
	kernel_logged 'rollback detected: peers have seen votes'
check "so does the daemon's" wait_until daemon_logged 2 'rollback detected: peers have seen votes'
goes_back 3 101
check_is "the stored value survives the rollbacks" "$(kv get before)" one
