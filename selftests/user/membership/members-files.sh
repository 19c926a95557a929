#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests a member whose cluster file, key file or address differs from the membership in the log.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

skip_without python3

# occupy MACHINE: start another program that binds the machine's UDP port
occupy()
{
	rm -f occupied
	python3 -c 'import signal, socket, sys
host, port = sys.argv[1].split(":")
held = socket.socket(type=socket.SOCK_DGRAM)
held.bind((host, int(port)))
open("occupied", "w").close()
signal.pause()' "$(address "$1")" &
	intruder=$!
	pids="$pids $intruder"
	within 60 [ -e occupied ] || bail "the port is not free"
}

journal_size=16M
new_cluster Window=16 CheckpointInterval=8 Timeout=500ms
found
for m in 0 1 2 3; do boot $m --genesis; done
members >out
logs 0 'switching to the cluster file that the replicas have agreed on'
halt TERM 0
sed -i 's/^Pipeline = .*/Pipeline = 2/' conf.0
boot 0
check "an edit of the cluster file is reported as ineffective" \
	logs 0 'conf.0 was edited (first changed line: "Pipeline = 2"), but edits have no effect'
change revoke 101 || bail "no change"
check "an outdated cluster file is reported, with the path of the current one" \
	logs 1 'conf.1 is out of date (epoch 1, change 0) and has no effect: the daemon uses db.1/members/'

cp keys/replica-3.key first.key
{ votes 0 1 2 3 && change rekey && votes 0 1 2 3; } || bail "no new epoch"
cp keys/replica-3.key second.key
cp first.key keys/replica-3.key
halt KILL 3
boot 3
check "a replica whose key file has gone back to an old key comes back" votes 3
rm keys/replica-3.key
halt TERM 3
boot 3
check "a replica whose key file was deleted just before a stop votes after a restart" votes 3
{ change rekey && votes 0 1 2 3; } || bail "no new epoch without a key file"
halt KILL 3
boot 3
check "it also keeps the key of the next epoch" votes 3
check_is "its copy of the key is private" "$(stat -c %a db.3/members/running.key)" 600
cp second.key keys/replica-3.key

# Machine 2 gets copies of the files of machine 1, and follows each message.
halt TERM 1 2
cp cluster.conf conf.2
rm -r db.2
cp -a db.1 db.2
cp journal.1 journal.2
boot 1
boot 2
check "a copied database is refused with a remedy" logs 2 'to replica 2 in epoch 3; if it is a copy, move it'
rm -r db.2
boot 2
check "so is a copied journal" logs 2 'journal.2 is the journal of another replica, number 1 of epoch 3; if it is a copy'
rm -r db.2 journal.2
boot 2
check "without both the replica votes again" votes 2

halt TERM 2
occupy 2
boot 2
check "a voter logs that it cannot listen on its address" \
	logs 2 'does not vote until it can listen there'
kill "$intruder"
check "the voter votes when its address is free again" votes 2
halt TERM 2
occupy 2
boot 2
check "a voter that cannot listen on its address can be moved" change move 2 "$(address 6)"
check "the moved voter votes at its new address" votes 2

halt TERM 3
cp keys/client-100.key keys/replica-3.key
boot 3
{ votes 3 && change rekey && votes 0 1 2 3; } || bail "no new epoch with a wrong key file"
halt TERM 3
check "a new epoch does not overwrite a file with somebody else's key" \
	cmp keys/client-100.key keys/replica-3.key
done_testing
