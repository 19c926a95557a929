#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# When a daemon cannot start or answer, the messages name the cause, and their remedies work.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

has_ended() { within 120 gone "$(cat "pid.$1")"; }
# fails_with PATTERN [COMMAND...]: start machine 3 after this shell code, and expect this error
fails_with()
{
	timeout 120 sh -c "${2:-exec} $(cat command.3)" >out 2>&1
	grep -q -e "$1" out || { diag "$(tail -n 1 out)"; false; }
}

join_all
votes 3
kill -STOP "$(cat pid.3)"
check "wait keeps its timeout beside a daemon that hangs" \
	exits 3 'does not answer' timeout 55 pbftctl wait ./m3 --voting --timeout 1
kill -CONT "$(cat pid.3)"
stop 3 && agree rekey && run 3
check "wait follows a daemon into an epoch that it has missed" votes 3

stop 3
check_memory "a limited address space is named" fails_with 'address space' 'ulimit -v 2000000 && exec'
if command -v strace >/dev/null; then
	check "so is a file system without locks" fails_with 'No locks' \
		'exec strace -f -o /dev/null -e trace=flock -e inject=flock:error=ENOLCK'
else
	skip "a file system without locks is named" "strace is missing"
fi
# Move LMDB's magic number to where version 1.0 has it.
dd if=/dev/zero of=m3/r/db/data.mdb bs=1 seek=16 count=4 conv=notrunc 2>/dev/null
printf '\336\300\357\276' | dd of=m3/r/db/data.mdb bs=1 seek=24 conv=notrunc 2>/dev/null
check "so is another version of LMDB" fails_with 'another version of LMDB'
rm m3/r/db/data.mdb && mkdir m3/r/db/lost+found && touch m3/r/db/notes.txt
check "so is a foreign file in the database's directory" fails_with 'notes.txt'
rm m3/r/db/notes.txt && run 3
check "without those the replica fetches the state, also beside lost+found" votes 3

stop 3 && mkfifo unread
exec 9<>unread
head -c 65536 /dev/zero >&9
sh -c "exec $(cat command.3)" 2>unread &
echo $! >pid.3
pids="$pids $!"
check "a replica runs although nobody reads its log" votes 3
pbft-etcd -c app/cluster.conf -k app/client.key -l ./socket 2>unread &
pids="$pids $!"
check "so does a gateway" within 120 curl -sf -o /dev/null -m 20 --noproxy '*' --unix-socket socket http://a/health

if unshare -Urpfm true 2>/dev/null; then
	unshare -Urpf --kill-child pbft-kv -c app/cluster.conf -k app/client.key watch first --rev 1 >events &
	echo $! >pid.container
	pids="$pids $!"
	within 120 test -s events && kill "$(tr -d ' ' <"/proc/$!/task/$!/children")"
	check "a watch ends on SIGTERM as process 1" has_ended container
	mkdir small
	unshare -Urm sh -c 'mount -t tmpfs -o size=1M none small && touch small/data.mdb &&
		pbftctl doctor ./small' >out 2>err
	check "doctor names a full disk" grep -q 'is full' err
else
	skip "process 1, and a full disk" "no user namespaces"
fi

ctl init a.invalid b.invalid c.invalid d.invalid -o named &&
	pbftctl join named/a.invalid.bundle --userspace --dir m5 --listen 127.0.0.9 >command.5 && run 5
check "a new cluster says which names do not resolve" logs 5 'does not resolve here'
done_testing
