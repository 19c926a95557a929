#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# filesystems-guest.sh MODULE...: the part of the test filesystems that runs in the VM. Only three
# of the four replicas run, so each acknowledged write must be in the journal of replica 0.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../lib-disk.sh
. "$(dirname "$0")/../lib-disk.sh"

JOURNAL_MB=300		# the smallest XFS; here the file system takes the journal's place
DISK_LOG=200
JOURNAL=$DISKS/fs/journal
began=

format()
{
	disk_new 0 && case $1 in
	ext4) mkfs.ext4 -q -F -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 "$DISKS/d0" ;;
	*) "/programs/mkfs.$1" -q "$DISKS/d0" ;;
	esac
}

attach() { disk_on 0 && mkdir -p "$DISKS/fs" && mount -t "$1" "$(journal_of 0)" "$DISKS/fs"; }
detach() { wait_until umount "$DISKS/fs" && disk_off 0; }

# start KIND OPTION...
start()
{
	KINDS=$1
	shift
	case $KINDS in
	k) kernel_setconf 0 && kernel_up 0 --journal "$JOURNAL" "$@" && start_daemon 0 ;;
	u) start_user 0 --journal "$JOURNAL" "$@" ;;
	esac
}

stop()
{
	[ "$KINDS" = u ] || in_ns 0 pbftctl del "$NAME"
	end "$(daemon_pid 0)" KILL
}

# Nothing reaches the disk from now on, and its cache is lost.
cut_power()
{
	disk_fault 0 flakey % 0 0 1 1 drop_writes && stop
	detach && disk_rebuild 0 -n && attach "$1"
}

has_no_hole() { [ "$(du -k "$JOURNAL" | cut -f 1)" -ge 16384 ]; }
in_journal() { strings "$JOURNAL" | grep -q "$1"; }
fails() { ! "$@"; }

# begin FS KIND OPTION...: start a new cluster, whose journal is one hole
begin()
{
	for id in 1 2; do
		[ -z "$began" ] || end "$(daemon_pid $id)" KILL
	done
	began=yes
	rm -rf "$T/$NAME-db"?
	start_user 1 --genesis
	start_user 2 --genesis
	format "$1" && attach "$1" && truncate -s 16M "$JOURNAL" && sync || return 1
	shift
	start "$@" --genesis
}

round()
{
	what="$1, $3"
	check "$what: the replica starts" begin "$1" "$2"
	check "$what: a write is acknowledged" kv put first one
	check "$what: the journal's hole has been filled" has_no_hole
	/programs/fsfreeze -f "$DISKS/fs" || bail "$1 cannot be frozen"
	check "$what: no write is acknowledged while the file system is frozen" \
		fails kv -t 2 put frozen yes
	/programs/fsfreeze -u "$DISKS/fs"
	check "$what: a write of several pages is acknowledged" kv put long "$LONG"
	check "$what: so is a short one" kv put last "the-last-value"
	check "$what: the power fails" cut_power "$1"
	check "$what: the journal is intact" pbftctl journal verify "$JOURNAL"
	check "$what: it has the last write" in_journal the-last-value
	check "$what: the replica starts again" start "$2"
	check_is "$what: it has the long value" "$(kv get long)" "$LONG"
	check_is "$what: it has the last value" "$(kv get last)" the-last-value
	stop
	detach || bail "the disk stays in use"
}

need_module
need_disks 1000
for module; do
	insmod "/modules/$module" 2>/dev/null
done
LONG=$(printf %030000d 1)
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Heartbeat=600s Timeout=30s

for fs in ext4 xfs btrfs; do
	round $fs k "kernel replica"
	round $fs u "userspace replica"
done

check "a replica starts whose journal has the mode async" begin ext4 k --journal-mode async
check "it acknowledges a write" kv put last the-last-value
check "its power fails" cut_power ext4
check "that write is lost, so the test can notice a missing flush" fails in_journal the-last-value
detach
