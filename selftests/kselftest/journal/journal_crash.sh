#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Simulates a power cut at any write to a replica's disk, which holds its journal and database
# and is logged by dm-log-writes. The journal is checked after each write, also with unflushed
# sectors missing. For some writes the disk is rebuilt and the replica started on it: it must
# resume, and reach the others' state.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

DISK_LOG=160
DISK_FS=yes
SAMPLES=${SAMPLES:-2}
RECORDS=${RECORDS:-450}

# Bring replica 3 up on its disk. Create the database's directory first, because the simulated power
# cut may have preceded its creation.
replica_on()
{
	mkdir -p "$DISKS/m3/db" && up_on_disk 3
}

# entries: print the number of entries in the write log of replica 3's disk
entries()
{
	disk-log list "$DISKS/log3" | wc -l
}

# moment K: print the entry of the disk's write log at which power cut number K happens. The SAMPLES
# cuts are evenly spaced, with a small offset that depends on SEED.
moment()
{
	total=$(wc -l <"$T/entries")
	at=$((total * (2 * $1 + 1) / (2 * SAMPLES) + (SEED + 7 * $1) % 13))
	[ "$at" -le "$total" ] || at=$total
	sed -n "${at}s/ .*//p" "$T/entries"
}

# Copy the journal from replica 3's disk to a file, and verify it with pbftctl.
journal_file()
{
	dd if="$DISKS/d3" of="$T/journal" bs=1M count=$JOURNAL_MB 2>/dev/null &&
		pbftctl journal verify "$T/journal" && rm "$T/journal"
}

# resumes K: rebuild the disk as it was at power cut number K, and restart replica 3 on it
resumes()
{
	cp "$T/first.log" "$DISKS/log3"
	check "power cut $1, entry $(moment "$1"): the disk is rebuilt" \
		disk_rebuild 3 -u "$(moment "$1")" -s $((SEED + $1))
	check "power cut $1: pbftctl verifies the journal" journal_file
	check "power cut $1: the disk's file system mounts" disk_on 3
	link 3 down
	check "power cut $1: the replica comes up" replica_on
	check "power cut $1: the replica has kept its votes" field_is 3 mute = false
	check "power cut $1: the journal is not damaged" field_is 3 damaged = false
	link 3 up
	start_daemon 3
	check "power cut $1: all replicas have the same log" agree head 0 1 2 3
	check "power cut $1: all replicas have the same state" agree checkpoint_soon 0 1 2 3
	crash 3 KILL
	check "power cut $1: the disk is detached" disk_off 3
}

diag "SEED=$SEED"
need_module
need_disks 700
need journal-crash
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=2s
start_on_disk
records "$T/small.rec" 1 "$RECORDS"
records "$T/long.rec" 1 "$RECORDS" 16000
check "small records are stored" kv load "$T/small.rec"
check "enough long records are stored to compact the journal" kv load "$T/long.rec"
check "the journal of replica 3 was compacted" wait_until compacted 3
check "all replicas have the same log" agree head 0 1 2 3
crash 3 KILL
check "the disk is detached" disk_off 3
disk-log list "$DISKS/log3" >"$T/entries"
mv "$DISKS/log3" "$T/first.log"
mv "$DISKS/base3" "$T/first.base"
diag "$(wc -l <"$T/entries") entries, $(grep -c flush "$T/entries") of them flushes"

check "after a power cut at any write the journal is intact and has all durable records" \
	journal-crash -s "$SEED" -a "${FIRST:-300}" -e "${EVERY:-16}" 0 $((JOURNAL_MB << 20)) "$T/first.log" "$T/first.base"
diag "$(cat "$T/check")"
check "a disk that ignored flushes would be detected" refused "journal-crash: power cut" \
	journal-crash -l -s "$SEED" -e 16 0 $((JOURNAL_MB << 20)) "$T/first.log" "$T/first.base"

k=0
while [ $k -lt "$SAMPLES" ]; do
	cp "$T/first.base" "$DISKS/base3"
	resumes $k
	k=$((k + 1))
done
