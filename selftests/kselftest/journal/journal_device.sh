#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Journals on block devices: which devices are accepted, that each serves only one replica, a
# cluster that crashes and resumes from them, and a userspace replica that takes one over.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

# extra NAME SECTORS: create a block device of this size that contains only zeros
extra()
{
	truncate -s $(($2 * 512)) "$DISKS/$1" && loop_of "$DISKS/$1" &&
		dm "$1" "0 $2 linear $LOOP 0"
}

# would_not NAME WHAT MESSAGE: check that replica 3 refuses the device NAME as its journal, with
# this error message
would_not()
{
	check "$2 is refused" refused "$3" kernel_up 3 --genesis --journal "/dev/mapper/$NS$1"
}

# User Mode Linux without frame pointers shows empty kernel stacks. grep reads its own stack,
# because that of another process is also empty while that process runs.
have_stacks()
{
	grep -q sys_ /proc/self/stack
}

# waits_in PID FUNCTION: succeed if pbftctl is blocked in this kernel function, or in any function
# if the kernel shows no stacks
waits_in()
{
	if have_stacks; then
		grep -q "$2" "/proc/$1/stack"
	else
		grep -q '(pbftctl) [DS] ' "/proc/$1/stat"
	fi
}

# raid_member DEVICE SECTOR: write a RAID superblock at this sector, like mdadm --metadata=1.0
raid_member()
{
	printf '\374\116\053\251\001' | dd of="$1" bs=512 seek="$2" conv=notrunc 2>/dev/null
	printf %b "$(printf '\\0%o\\0%o' $(($2 % 256)) $(($2 / 256)))" |
		dd of="$1" bs=1 seek=$(($2 * 512 + 144)) conv=notrunc 2>/dev/null
}

other_node()
{
	number=$(dmsetup info -c --noheadings -o major,minor "${NS}j0" | tr : ' ')
	# shellcheck disable=SC2086 # two numbers
	mknod "$T/node" b $number
}

need_module
need_disks 400
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=2s
KINDS="k k k k"
# Make replica 2's device longer by a fraction of a block, to test a size that is not aligned.
for id in 0 1 2 3; do
	disk_new $id
	[ $id -ne 2 ] || truncate -s $((JOURNAL_MB * 1048576 + 1536)) "$DISKS/d2"
	check "disk $id is attached" disk_on $id
done

kernel_setconf 3
check "a device of 8 MB is created" extra small $((8 * SECTORS_MB))
would_not small "a device of 8 MB" "the journal is too small"
check "a device for a file system is created" extra fs $((20 * SECTORS_MB))
mkfs.ext4 -q -F "/dev/mapper/${NS}fs" 2>"$T/check"
would_not fs "a device with a file system" "holds data other than a journal"
check "the refused device's file system still mounts" \
	sh -c "mkdir $T/fs && mount -t ext4 /dev/mapper/${NS}fs $T/fs"
would_not fs "a mounted device" "in use: mounted"
check "the refused device stays mounted until umount" umount "$T/fs"
check "a device for a RAID member is created" extra raid $((20 * SECTORS_MB))
raid_member "/dev/mapper/${NS}raid" $((20 * SECTORS_MB - 16))
would_not raid "a RAID member whose start is blank" "(linux_raid_member)"
would_not none "a device that does not exist" "there is no such device"
check "no file is created in place of the missing device" [ ! -e "/dev/mapper/${NS}none" ]
check "a blank device is created" extra blank $((20 * SECTORS_MB))
check "a read-only mapping of the blank device is created" dmsetup create "${NS}ro" --readonly \
	--table "0 $((20 * SECTORS_MB)) linear /dev/mapper/${NS}blank 0"
TEST_DM="${NS}ro $TEST_DM"
# Accept any error about the journal, because some kernels open the device and refuse only the
# write.
would_not ro "a device that is read only" "journal"
in_ns 3 pbftctl del "$NAME"

for id in 0 1 2; do
	check "replica $id begins on a device" up_on_disk $id --genesis
done
kernel_setconf 3
check "a device in use is refused" refused "another replica uses this journal" \
	kernel_up 3 --journal "$(journal_of 0)"
check "a second device node is created for a device in use" other_node
check "a device in use is refused under another device node" \
	refused "another replica uses this journal" kernel_up 3 --journal "$T/node"
check "a device in use cannot be removed" refused "busy" dmsetup remove "${NS}j0"
check "replica 3 begins on its own device" kernel_up 3 --journal "$(journal_of 3)" --genesis
for_kind k start_daemon
wait_all wait_active
check_is "show prints the journal mode sync" "$(field 3 mode)" sync
check "a value is stored before the crash" kv put before one

start_load one 100 400
check "a load is under way" wait_until acked_reach one 60
for_kind k crash
check "all four replicas crash under load, and restart from their devices" for_kind k up_on_disk
for id in 0 1 2 3; do
	check "replica $id has kept its votes" field_is $id mute = false
	check "the journal of replica $id is not damaged" field_is $id damaged = false
done
for_kind k start_daemon
wait_all wait_active
check "the load goes on and ends without an error" wait_load
check "every acknowledged record is there" kv verify "$T/one.rec"
check_is "the value written before the crash survives" "$(kv get before)" one
agree_suite 0 1 2 3

records "$T/long.rec" 1 540 16000
check "8.6 MB of records are stored" kv load "$T/long.rec"
check "a journal on a device was compacted" wait_until compacted 2
for_kind k crash
check "pbftctl verifies a journal on a device" pbftctl journal verify "$(journal_of 2)"
check "another replica's device is refused" refused "the journal of another replica" \
	sh -c "ip netns exec ${NS}3 pbftctl setconf $NAME $CONF --key $KEYS/replica-3.key &&
		ip netns exec ${NS}3 pbftctl up $NAME --journal $(journal_of 2)"
in_ns 3 pbftctl del "$NAME"
KINDS="k k k u"
for id in 0 1 2; do
	check "replica $id resumes" up_on_disk $id
	start_daemon $id
done
start_user 3 --journal "$(journal_of 3)"
check "a userspace replica takes over the device of replica 3" wait_field 3 mute = false
check "the userspace replica is active" wait_active 3
check "every record is there" kv verify "$T/long.rec"
agree_suite 0 1 2 3
end "$(daemon_pid 3)"
KINDS="k k k k"
link 3 down
check "a kernel replica takes the device back from the userspace replica" up_on_disk 3
check "no votes are lost when the kernel replica takes the device back" field_is 3 mute = false
link 3 up
start_daemon 3
check "a put succeeds after the kernel replica takes the device back" kv put after two
agree_suite 0 1 2 3

# Generic netlink calls its handlers under a global lock, so check that ours do not hold it while
# they wait for a disk.
check "the disk of replica 3 is suspended" dmsetup suspend --nolockfs "${NS}j3"
check "the other replicas continue while one disk is suspended" kv put frozen three
background down ip netns exec "${NS}3" pbftctl down "$NAME"
down=$PID
check "pbftctl down waits for the suspended disk" wait_until waits_in "$down" pbft_disk_close
background show ip netns exec "${NS}3" pbftctl show
show=$PID
check "pbftctl show waits for the blocked pbftctl down" \
	wait_until waits_in "$show" pbft_genl_get_dump
if have_stacks; then
	check "the blocked down and show do not block generic netlink" \
		sh -c "! grep genl_rcv /proc/$down/stack /proc/$show/stack"
else
	skip "generic netlink is not blocked" "this kernel shows no stacks"
fi
check "the disk is resumed" dmsetup resume "${NS}j3"
check "pbftctl down completes when the disk is resumed" wait "$down"
check "pbftctl show completes when the disk is resumed" wait "$show"
check "the replica restarts from the resumed disk" up_on_disk 3
start_daemon 3
wait_active 3

crash 3
check "the journal's device is removed, to be recreated shorter" dmsetup remove "${NS}j3"
dmsetup create "${NS}j3" --table "0 $((JOURNAL_MB * SECTORS_MB - 8)) linear /dev/mapper/${NS}d3 0"
check "journal verify detects a truncated device" \
	refused "the journal is truncated" pbftctl journal verify "$(journal_of 3)"
