#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Journals of kernel replicas: which files are accepted, a crash and resumption of the whole
# cluster, an orderly restart in mode async, damage, and a full disk.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

# journal_up I [OPTION...]: bring replica I up with a journal file. The crashes in this test lose no
# writes, because the page cache survives the instance. scripts/demo tests the loss of power.
journal_up()
{
	id=$1
	shift
	kernel_up "$id" --journal "$T/j$id" --journal-size 16M "$@"
}

restart()
{
	kernel_setconf "$1" && journal_up "$@" && start_daemon "$1"
}

crash_and_restart()
{
	crash "$1" && restart "$@"
}

begin()
{
	kernel_setconf "$1" && journal_up "$1" --genesis
}

# down_killed I: run `pbftctl down` and kill it after a delay, which grows until the replica is down
down_killed()
{
	ms=10
	until [ "$(field "$1" state)" = down ]; do
		[ $ms -lt 10000 ] || return 1
		in_ns "$1" timeout -s KILL "$((ms / 1000)).$(printf %03d $((ms % 1000)))" \
			pbftctl down "$NAME"
		ms=$((ms + ms / 10 + 1))
	done
}

views()
{
	for i in 0 1 2 3; do
		field $i view
	done | sort -u
}

not_mute()
{
	for i in 0 1 2 3; do
		field_is $i mute = false || return 1
	done
}

need_module
make_net 4
# The timeout must be long enough to avoid a view change while all replicas resume, and short
# enough to replace a non-voting or crashed primary before clients give up.
make_conf 4 CheckpointInterval=8 Window=16 Timeout=$((DEADLINE / 24))s
KINDS="k k k k"

for_kind k begin
for_kind k start_daemon
wait_all wait_active
check_is "show prints the journal mode sync" "$(field 0 mode)" sync
check "a value is stored before the crash" kv put before one

start_load one 100 400
check "a load is under way" wait_until acked_reach one 60
find_primary 0
view=$VIEW
# Crash the primary last, so that the others have no time to replace it.
for turn in 1 2 3 0; do
	crash $(((PRIMARY + turn) % 4))
done
check "all four replicas crash under load, and restart from their journals" for_kind k restart
check "no replica has lost its votes" not_mute
check "journal records were replayed" field_is 2 replayed -gt 0
for_kind k wait_view $((view + 1))
# Accept any later view, because a slow machine may need more than one view change.
check "all replicas are in a later view, because the primary may have lost its proposals" \
	for_kind k field_is view -gt "$view"
check "the load goes on and ends without an error" wait_load
check_is "the value written before the crash survives" "$(kv get before)" one
check "every acknowledged record is there" kv verify "$T/one.rec"
agree_suite 0 1 2 3
check "several journal records share one flush" test "$(field 0 records)" -gt "$(field 0 syncs)"
check "a journal file in use is refused" refused "another replica uses this journal" \
	in_ns 1 pbftctl up "$NAME" --journal "$T/j0"

records "$T/long.rec" 1 3000 4000
check "12 MB of records go through journals of 16 MB" kv load "$T/long.rec"
check "the journal was compacted" wait_until compacted 0
for_kind k crash
check "all four replicas crash and restart from compacted journals" for_kind k restart
check "no replica has lost its votes" not_mute
check "every record is there" kv verify "$T/long.rec"
agree_suite 0 1 2 3

in_ns 3 pbftctl down "$NAME"
end "$(daemon_pid 3)"
check "journal verify accepts a stopped replica's journal" pbftctl journal verify "$T/j3"
check "journal dump lists PREPARED records" sh -c "pbftctl journal dump $T/j3 | grep -q PREPARED"
cp "$T/j2" "$T/copy"
check "another replica's journal is refused" refused "the journal of another replica" \
	kernel_up 3 --journal "$T/copy"
rm "$T/copy"
check "a replica comes up with its journal in mode async" journal_up 3 --journal-mode async
start_daemon 3
check "the replica has kept its votes" field_is 3 mute = false
check_is "show prints the journal mode async" "$(field 3 mode)" async
check "a put succeeds with a replica in mode async" kv put async one
in_ns 3 pbftctl down "$NAME"
end "$(daemon_pid 3)"
check "mode async: the replica comes up after an orderly shutdown" journal_up 3 --journal-mode async
start_daemon 3
check "mode async: the replica keeps its votes across an orderly shutdown" field_is 3 mute = false
check "a put succeeds after the orderly restart" kv put async two
check "mode async: the replica goes down although pbftctl down is killed" down_killed 3
end "$(daemon_pid 3)"
check "mode async: the replica comes up after the interrupted pbftctl down" \
	journal_up 3 --journal-mode async
start_daemon 3
check "mode async: the replica keeps its votes across the interrupted pbftctl down" \
	field_is 3 mute = false
check "a put succeeds after the interrupted pbftctl down" kv put async three
link 3 down
check "mode async: the replica comes up after a crash" crash_and_restart 3 --journal-mode async
check "mode async: the replica is non-voting after a crash" field_is 3 mute = true
link 3 up
start_load two 101 300
check "mode async: the crashed replica resumes voting by itself" wait_voting 3
check "the load ends without an error" wait_load

crash 2
at=$(pbftctl journal dump "$T/j2" | sed -n 's/^ *\([0-9][0-9]*\) .*/\1/p' | sed -n 5p)
# Find the record's block: the journal has two superblocks, and its other 4 KiB blocks form a ring.
block=$((2 + at / 4096 % (16 * 256 - 2)))
check "a frame in the middle of a journal is zeroed" dd if=/dev/zero of="$T/j2" bs=4096 \
	seek=$block count=1 conv=notrunc
check "journal verify detects the missing frame" refused "records that were durable are missing" \
	pbftctl journal verify "$T/j2"
link 2 down
check "the replica with the damaged journal comes up" restart 2 --genesis
check "the replica with the damaged journal is non-voting, even with --genesis" \
	field_is 2 mute = true
check "show reports the damaged journal" field_is 2 damaged = true
link 2 up
start_load three 102 300
check "the replica with the damaged journal resumes voting by itself" wait_voting 2
check "the load ends without an error" wait_load
agree_suite 0 1 2 3

crash 1
mkdir "$T/small"
mount -t tmpfs -o size=192k none "$T/small" || bail "no tmpfs"
truncate -s 16M "$T/small/j"
check "a replica is configured for a journal on a disk that is too small" kernel_setconf 1
check "a journal whose holes do not fit is refused" refused "16 MB of holes" \
	kernel_up 1 --journal "$T/small/j"
mount -o remount,size=17M "$T/small"
check "it is accepted when they fit" kernel_up 1 --journal "$T/small/j"
# Take the space away again, as a file system does that copies on write.
truncate -s 128k "$T/small/j" && truncate -s 16M "$T/small/j" && mount -o remount,size=192k "$T/small"
start_daemon 1
umount -l "$T/small"
start_load four 103 300

# Succeed if replica 1 has stopped for lack of space, and otherwise send a put. A replica that has
# lost its votes writes little to its journal until it votes again, which takes some batches.
stopped()
{
	field_is 1 state = stopped && return
	kv_as 104 put soon yes
	return 1
}
check "a full journal disk stops its replica" wait_until stopped
check "show reports that the journal's disk is full" \
	refused "no space left where its file is stored" \
	sh -c "ip netns exec ${NS}1 pbftctl show $NAME; false"
check "the other replicas complete the load" wait_load
agree_suite 0 2 3
