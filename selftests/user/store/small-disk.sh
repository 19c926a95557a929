#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Other files take all the space of a disk, on which a database has free pages.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

put_all()
{
	pbft-bench -c app/cluster.conf -k app/client.key -w put --mvcc --sequential --key-space 60 \
		--warmup 0 -n 60 -d 1 --value-size "$1" >bench 2>&1 || bail "no answer: $(cat bench)"
}

# on_full_disk KB COMMAND: become COMMAND, with a copy of machine 1's database on a disk that has so
# much space left
on_full_disk()
{
	exec unshare -rm sh -c "mount -t tmpfs -o size=32M,mode=700 disk $(db 1) &&
		cp -a copy/. $(db 1) && head -c $1K /dev/zero >$(db 1)/left || exit
		cat /dev/zero >$(db 1)/other 2>/dev/null
		rm $(db 1)/left
		exec $2"
}

compacts()
{
	(on_full_disk "$1" "pbftctl compact $(db 1) --json") >out 2>err || return
	[ "$(sed -n 's/.*"bytes": *\([0-9]*\).*/\1/p' out)" -lt \
	  "$(sed -n 's/.*"bytes_before": *\([0-9]*\).*/\1/p' out)" ]
}

mkdir probe
if ! unshare -rm mount -t tmpfs disk probe 2>/dev/null; then
	skip "a full disk" "no namespace to mount a small one in"
	done_testing
fi
join_all
put_all 50000
stop 1 || bail "machine 1 does not stop"
cp -a "$(db 1)" copy

check "a stopped replica is compacted on a full disk" compacts 0
check "the command says why the file keeps its length" grep -q 'no room for a shorter copy' err
check "it is compacted on a disk with too little room for a copy" compacts 1500

on_full_disk 0 "$(cat command.1) --journal-size 16M" >log.1 2>&1 &
pids="$pids $!"
check "the replica starts on a full disk" logs 1 'at batch [1-9]'
stop 2 || bail "machine 2 does not stop"
check "the cluster works with its vote" app put second 2
done_testing
