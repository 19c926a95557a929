#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Failing and full disks under journals and databases. The replica must stop or wait and report
# why, the others must continue, and it must resume once its disk is repaired.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

DISK_FS=yes

show_and_fail()
{
	ip netns exec "${NS}3" pbftctl show "$NAME"
	false
}

# stops NAME CLIENT MESSAGE: check that replica 3 stops under load with this message, and that the
# others complete the load
stops()
{
	start_load "$1" "$2" 300
	check "$1: the replica stops" wait_field 3 state = stopped
	check "$1: show reports why the replica has stopped" refused "$3" show_and_fail
	check "$1: the other replicas complete the load" wait_load
	check "$1: every record is there" kv verify "$T/$1.rec"
}

# well_again NAME: repair replica 3's disk, and start the replica without contact to its peers
well_again()
{
	umount "$DISKS/m3"
	check "$1: the disk is repaired" disk_well 3
	check "$1: the file system mounts after the repair" \
		mount -t ext4 "/dev/mapper/${NS}f3" "$DISKS/m3"
	link 3 down
	check "$1: the replica comes up" up_on_disk 3
}

# repaired NAME: repair replica 3's disk, and check that the replica resumes from its journal
repaired()
{
	well_again "$1"
	check "$1: the replica has kept its votes" field_is 3 mute = false
	check "$1: the journal is not damaged" field_is 3 damaged = false
	link 3 up
	start_daemon 3
	agree_suite 0 1 2 3
}

daemon_gone()
{
	gone "$(daemon_pid 3)" && field_is 3 bound = false
}

# lost_daemon NAME CLIENT MESSAGE [BYTES]: check that daemon 3 exits under load with this message
# because its database has failed, and that its kernel instance stays up
lost_daemon()
{
	start_load "$1" "$2" 300 "${4:-}"
	check "$1: the daemon exits" wait_until daemon_gone
	wait "$(daemon_pid 3)"
	check_is "$1: the daemon's exit status is 1" $? 1
	check "$1: the daemon logs why it exits" grep "$3" "$T/pbftd-$NAME-3.log"
	check "$1: the kernel instance stays up" field_is 3 state = up
	check "$1: the load completes" wait_load
	check "$1: every record is there" kv verify "$T/$1.rec"
}

# Fill replica 3's file system. Some blocks become free during the first dd, so use those up with
# small writes.
fill()
{
	dd if=/dev/zero of="$DISKS/m3/filler" bs=64k 2>/dev/null
	while dd if=/dev/zero of="$DISKS/m3/crumbs" bs=4k count=1 oflag=append \
		conv=notrunc,fsync 2>/dev/null; do
		:
	done
}

need_module
need_disks 300
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=2s
start_on_disk
check "a put succeeds before any fault" kv put before one

# ---- I/O errors under the journal ----------------------------------------------------

disk_dead 3
stops "a dead disk" 100 "the journal failed: "
crash 3 KILL
kernel_setconf 3
check "a dead disk: the replica refuses to start" refused "the journal cannot be read" \
	kernel_up 3 --journal "$(journal_of 3)"
in_ns 3 pbftctl del "$NAME"
repaired "a dead disk"

disk_unwritable 3
stops "a disk that cannot be written" 101 "the journal failed: written records could not be made durable"
crash 3 KILL
repaired "a disk that cannot be written"

# The disk alternates between one second of working and one second of failing writes.
disk_fault 3 flakey % 0 1 1 1 error_writes
stops "a disk that fails now and then" 102 "the journal failed: "
crash 3 KILL
repaired "a disk that fails now and then"

# A journal in mode async waits for the disk only at shutdown, so pbftctl down must report a
# failure.
in_ns 3 pbftctl down "$NAME"
end "$(daemon_pid 3)"
# Cut the replica off, because the records of a heartbeat could hit the fault before the shutdown
# does.
link 3 down
check "the replica comes up with its journal in mode async" \
	kernel_up 3 --journal "$(journal_of 3)" --journal-mode async
disk_unwritable 3
check "a disk that fails at shutdown: pbftctl down reports the failure" \
	refused "it is down, but the journal failed: " in_ns 3 pbftctl down "$NAME"
check_is "a disk that fails at shutdown: the replica is down" "$(field 3 state)" down
in_ns 3 pbftctl del "$NAME"
well_again "a disk that fails at shutdown"
check "a disk that fails at shutdown: the replica has lost its votes" field_is 3 mute = true
link 3 up
start_daemon 3
start_load end 107 300
check "a disk that fails at shutdown: the replica resumes voting" wait_voting 3
check "a disk that fails at shutdown: the load ends without an error" wait_load

# Test a disk that acknowledges writes but drops them. Its replica cannot notice that and may become
# faulty, but the others must not be misled.
disk_fault 3 flakey % 0 0 1 1 drop_writes
start_load dropped 103 300
check "a disk that drops writes: the load completes" wait_load
crash 3 KILL
check "a disk that drops writes: the disk is detached, as in a power cut" disk_off 3
check "a disk that drops writes: the disk is attached again" disk_on 3
check "a disk that drops writes: the replica comes up" up_on_disk 3
start_daemon 3
check "a disk that drops writes: the cluster returns all records" kv verify "$T/dropped.rec"
agree_suite 0 1 2 3

# ---- failing and full disks under the database ---------------------------------------

# Fail all I/O to the part of replica 3's disk that holds the database, but not to its journal.
database_fault()
{
	split=$((JOURNAL_MB * SECTORS_MB))
	dmsetup load "${NS}d3" <<-END && dmsetup resume --noflush --nolockfs "${NS}d3"
	0 $split linear $BELOW_3 0
	$split $((FS_MB * SECTORS_MB)) error
	END
}

check "the part of the disk that holds the database starts to fail" database_fault
lost_daemon "a database on a dead disk" 104 "Input/output error\|Read-only file system"
crash 3 KILL
repaired "a database on a dead disk"

check "a database's disk is filled" fill
# LMDB reports a short write as an input/output error, so accept both messages. Store a few
# megabytes, because LMDB reuses the file's free pages before it needs new space.
lost_daemon "a database on a full disk" 105 \
	"cannot .*: \(No space left on device\|Input/output error\)" 16000
rm "$DISKS/m3/filler" "$DISKS/m3/crumbs"
start_daemon 3
check "the daemon binds again when the disk has free space" wait_field 3 bound = true
agree_suite 0 1 2 3

# ---- a journal that does not fit --------------------------------------------------------

crash 3 KILL
mkdir "$T/small"
mount -t tmpfs -o size=4M none "$T/small" || bail "no tmpfs"
kernel_setconf 3
check "a new journal on a full disk is refused" refused "cannot allocate the journal" \
	kernel_up 3 --journal "$T/small/j" --journal-size 16M
check "the refused journal leaves no file" [ ! -e "$T/small/j" ]
mount -o remount,size=20M "$T/small"
link 3 down
check "the journal is created when the disk has free space" \
	kernel_up 3 --journal "$T/small/j" --journal-size 16M
check "the replica with the new journal has lost its votes" field_is 3 mute = true
link 3 up
start_daemon 3
start_load last 106 300
check "the replica with the new journal resumes voting" wait_voting 3
check "the load ends without an error" wait_load
agree_suite 0 1 2 3
umount -l "$T/small"
