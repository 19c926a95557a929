#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# All four replicas lose power under load: their disks stop accepting writes at the same moment,
# and then the module and daemons are removed. Each disk holds a journal and a database. The
# replicas restart from disks as a power cut may leave them, rotating through three cases: all
# writes kept, all unflushed writes lost, and unflushed sectors lost at random. No acknowledged
# write may be lost, and all replicas must have the same log.
#
# LOOPS is the number of power cuts; `make blackouts` uses 50.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

LOOPS=${LOOPS:-3}
DISK_LOG=200
DISK_FS=yes
# User Mode Linux stores records at native speed but starts programs slowly, so there the load must
# be longer to outlast the commands that cut the power.
! grep -q 'User Mode Linux' /proc/cpuinfo || RECORDS=${RECORDS:-12000}
RECORDS=${RECORDS:-4000}
LOST=0
DIFFER=0

# place_of I: print the path of replica I's journal. Replicas 0 and 2 use a block device, and the
# others a file beside the database.
place_of()
{
	case $1 in
	[02]) journal_of "$1" ;;
	*) echo "$DISKS/m$1/journal" ;;
	esac
}

# up I [OPTION...]: configure kernel replica I, and bring it up with its journal.
up()
{
	id=$1
	shift
	kernel_setconf "$id" && kernel_up "$id" --journal "$(place_of "$id")" \
		--journal-size 16M "$@"
}

up_alone()
{
	link "$1" down && up "$1"
}

plug()
{
	link "$1" up
}

# daemon_on I: start the daemon of replica I. Daemons 0 and 1 flush their database at each
# checkpoint, and the others after each batch, so that both modes are tested.
daemon_on()
{
	mode=checkpoint
	[ "$1" -lt 2 ] || mode=always
	mkdir -p "$DISKS/m$1/db"
	run_daemon "$1" pbftd --db "$DISKS/m$1/db" --sync $mode --check
}

# Give each disk an inactive table that fails all writes. This is slow, so it precedes the load.
prepare_cut()
{
	for i in 0 1 2 3; do
		dmsetup load "${NS}d$i" --table "0 $(disk_sectors) error" || return 1
	done
}

# Simulate the power cut: make all disks fail every write that has not reached them, so that it is
# never acknowledged. Then remove the module and kill the daemons.
power_off()
{
	for i in 0 1 2 3; do
		dmsetup resume --noflush --nolockfs "${NS}d$i" || return 1
	done
	unload_module 4 || return 1
	for i in 0 1 2 3; do
		end "$(daemon_pid $i)" KILL
	done
}

# power_on K: rebuild the disks after power cut number K, which selects one of the three cases of
# lost writes
power_on()
{
	for i in 0 1 2 3; do
		disk_off $i || return 1
		case $(($1 % 3)) in
		0) disk_rebuild $i -n ;;
		1) disk_rebuild $i -s $((SEED + 4 * $1 + i)) ;;
		2) rm "$DISKS/base$i" "$DISKS/log$i" ;;
		esac || return 1
	done
	for i in 0 1 2 3; do
		disk_on $i || return 1
	done
	need_module
}

how()
{
	case $(($1 % 3)) in
	0) echo "without what was not flushed" ;;
	1) echo "with some of what was not flushed" ;;
	2) echo "with all that was written" ;;
	esac
}

not_mute()
{
	for i in 0 1 2 3; do
		field_is $i mute = false && field_is $i damaged = false && continue
		echo "replica $i: $(fields $i mute damaged torn replayed)"
		return 1
	done
}

# read_back K: verify the records that were acknowledged before the power failed
read_back()
{
	kv_as 108 verify --acked "$T/acked" "$T/load$1.rec" >"$T/lost" 2>&1 && return
	lost=$(grep -c 'missing:\|differs:' "$T/lost")
	[ "$lost" -gt 0 ] || lost=1
	LOST=$((LOST + lost))
	cat "$T/lost"
	return 1
}

heads()
{
	agree head 0 1 2 3 && agree checkpoint_soon 0 1 2 3 && return
	DIFFER=$((DIFFER + 1))
	return 1
}

blackout()
{
	prepare_cut || bail "the disks take no new table"
	start_load "load$1" $((100 + $1 % 8)) "$RECORDS"
	at=$((20 + (SEED / 7 + 37 * $1) % 200))
	check "$1: a load is under way" wait_until acked_reach "load$1" $at
	check "$1: the power fails on all replicas" power_off
	cp "$T/load$1.acked" "$T/acked"
	cut=$(wc -l <"$T/acked")
	[ "$cut" -lt "$RECORDS" ]
	ok $? "$1: the power failed during the load, after $cut records"
	check "$1: disks are back $(how "$1")" power_on "$1"
	for_kind k up_alone
	check "$1: no replica has lost its votes" not_mute
	for_kind k plug
	for_kind k daemon_on
	check "$1: all acknowledged records survive the power cut" read_back "$1"
	check "$1: the load completes after the power cut" wait_load
	check "$1: all records of the load are stored" kv_as 109 verify "$T/load$1.rec"
	check "$1: all replicas have the same log and state" heads
	rm "$T/load$1.rec" "$T/load$1.acked"
	diag "$((k + 1)) of $LOOPS loops, $LOST lost, $DIFFER heads differ"
}

diag "SEED=$SEED"
need_unloading
need_disks 1000
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=2s
KINDS="k k k k"
for_kind k disk_new
for_kind k disk_on
for_kind k up --genesis
for_kind k daemon_on
wait_all wait_active
k=0
while [ $k -lt "$LOOPS" ]; do
	blackout $k
	k=$((k + 1))
done
check "no replica had to be recreated" not_mute
