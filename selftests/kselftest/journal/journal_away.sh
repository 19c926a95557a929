#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica is away for ten log windows and keeps its journal. In further cases its disk is wiped
# wholly or in part. Each time it must rejoin by itself, and its vote must then count.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

WINDOW=16

# up I [OPTION...]: configure kernel replica I, and bring it up with its journal.
up()
{
	id=$1
	shift
	kernel_setconf "$id" && kernel_up "$id" --journal "$T/j$id" --journal-size 16M "$@"
}

# batches NAME CLIENT COUNT: order COUNT batches of one record each
batches()
{
	records "$T/$1.rec" 1 "$3"
	kv_as "$2" load "$T/$1.rec"
}

# its_vote NAME: cut off replica 2, and check that the cluster goes on, which needs replica 3's vote
its_vote()
{
	in_ns 2 ip link set eth0 down
	check "$1: a put succeeds with a quorum that needs replica 3" kv put vote "$1"
	check_is "$1: a get succeeds with a quorum that needs replica 3" "$(kv get vote)" "$1"
	in_ns 2 ip link set eth0 up
	check "$1: all replicas are active" wait_all wait_active
	agree_suite 0 1 2 3
}

# resumes NAME: restart replica 3, which must resume from its journal without losing its votes.
resumes()
{
	link 3 down
	check "$1: replica 3 comes up" up 3
	check "$1: replica 3 has kept its votes" field_is 3 mute = false
	link 3 up
	start_daemon 3
	check "$1: replica 3 is active" wait_active 3
	agree_suite 0 1 2 3
	its_vote "$1"
}

# rejoins NAME CLIENT: restart replica 3, which must start as non-voting, and vote again under load
# from CLIENT.
rejoins()
{
	link 3 down
	check "$1: replica 3 comes up" up 3
	check "$1: replica 3 starts as non-voting" field_is 3 mute = true
	link 3 up
	start_daemon 3
	start_load "load$2" "$2" 400
	check "$1: replica 3 resumes voting by itself" wait_voting 3
	check "$1: the load ends without an error" wait_load
	agree_suite 0 1 2 3
	its_vote "$1"
}

need_module
make_net 4
make_conf 4 CheckpointInterval=8 Window=$WINDOW Timeout=2s BatchMax=1
KINDS="k k k k"
for id in 0 1 2 3; do
	up $id --genesis || bail "replica $id: up failed"
done
for id in 0 1 2 3; do
	start_daemon $id
done
wait_all wait_active
check "records are stored with all replicas up" batches before 100 50
agree_suite 0 1 2 3

crash 3 KILL
left=$(field 0 last_exec)
check "records are stored while replica 3 is down" batches away 101 $((10 * WINDOW + 20))
check "the stable checkpoint advances by ten windows without replica 3" \
	wait_field 0 h -ge $((left + 10 * WINDOW))
resumes "away"
check "replica 3 has caught up with the ten windows that it missed" \
	wait_field 3 last_exec -gt $((left + 10 * WINDOW))

crash 3 KILL
rm -rf "$T/$NAME-db3"
check "records are stored while replica 3 is down again" batches again 102 100
resumes "its database wiped"

crash 3 KILL
rm -rf "$T/$NAME-db3" "$T/j3"
rejoins "all of it wiped" 103

crash 3 KILL
rm "$T/j3"
rejoins "its journal wiped" 104
check "every record is there" kv verify "$T/away.rec"
