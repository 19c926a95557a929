#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster changes epochs while clients increment counters: new parameters, seven voters, new
# machines, and four voters again. Nodes that missed epochs return with their old files.
# shellcheck source=selftests/user/libmembers.sh disable=SC2317 # functions are called by name
. "${0%/*}/libmembers.sh"

# count CLIENT: increment a counter until the file "enough" exists, and write each acknowledged
# value to counted.CLIENT. A lost or repeated increment makes the function fail.
count()
{
	n=0
	kv "$1" put "count$1" 0 || return
	while [ ! -e enough ]; do
		kv "$1" cas "count$1" $n $((n + 1)) && kv "$1" put --logged "logged/$1/$n" x || return
		n=$((n + 1))
		[ "$(kv "$1" get "count$1")" = $n ] || return
		echo $n >"counted.$1"
	done
}

seconds=300
new_cluster Window=64 CheckpointInterval=16 ReadOnly=yes Timeout=500ms Heartbeat=200ms
found
cp cluster.conf first.conf
cp cluster.conf counter.conf
cp keys/replica-0.key first.key
for m in 0 1 2 3; do boot $m --genesis --tentative; done
members >out || bail "the cluster is not founded"
client_conf=counter.conf count 100 >count.log 2>&1 &
counter=$!
pids="$pids $counter"
# This client runs through all epochs, and records its history for the linearizability check.
"$bin/pbft-bench" -c counter.conf --keys keys --clients 102 --one-socket -w mix -d 8 --rate 50 \
	--value-size 3000 --key-space 5 --warmup 0 -s 3000 -t 300 --history history >bench.log 2>&1 &
bench=$!
pids="$pids $bench"

check "other parameters make a new epoch" change set Window=48 set CheckpointInterval=12 set Mtu=1200 \
	'set Mac=hmac(sha256)'
check "in which all four vote" votes 0 1 2 3
check "by these parameters" sh -c "'$bin/pbftctl' show ./db.2 --json | grep -q '\"window\": *48'"

python3 - "$port" db.0/members/closing.1 <<'END'
import socket, sys

def ask(question):
    with socket.create_connection(("127.0.0.1", int(sys.argv[1])), 300) as s:
        s.sendall(question)
        if len(question) < 32:
            s.shutdown(socket.SHUT_WR)
        return s.makefile("rb").read()

closing = open(sys.argv[2], "rb").read()
topic = closing[8:40]
for bit in range(256):
    other = (int.from_bytes(topic, "little") ^ 1 << bit).to_bytes(32, "little")
    answer = ask(other)
    assert answer == bytes(4) or answer[8:40] == other, bit
for length in range(1, 32):
    assert not ask(topic[:length]), length
assert ask(topic) == closing
END
ok "a request for an epoch certificate is answered, unless any bit is wrong or byte missing" $?

halt TERM 3
for round in 1 2 3; do
	check "epoch $((round + 2)) begins without replica 3" change rekey
done
[ "$(cat keys/* db.0/members/* | grep -c -a -F "$(cat first.key)")" = 0 ]
ok "the first key of a voter is gone" $?
halt TERM 2
boot 3
check "the replica that slept through three epochs votes again, while another one is away" votes 3
check "its vote counts" change rekey
rm -r db.2 journal.2
boot 2
check "one that has lost its disk meanwhile finds itself by its key" votes 2
check "and did not vote at first" logs 2 'has no record of its votes in epoch'
cp first.conf fixed.conf
chmod a-w fixed.conf
sees() { client_conf=fixed.conf kv 101 status >out && cmp first.conf fixed.conf; }
check "the status is seen by an old file, which stays if it is not to be written" within 300 sees
client_conf=first.conf check "a client that slept is served with its first file" kv 101 put woke up
check "and has the present one afterwards" cmp first.conf cluster.conf

check "three machines are registered" change "$(new_machine 4)" "$(new_machine 5)" "$(new_machine 6)"
for m in 4 5 6; do boot $m; done
check "a standby is released" within 300 ctl wait ./db.4 --released --timeout 1
check "four voters become seven" change add 4 add 5 add 6
check "of which two may be faulty" grep -q '7 voters, 2 may be faulty' out
check "the new ones find the state" votes 0 1 2 3 4 5 6
check "and are released no more" says 'timeout; it votes' ctl wait ./db.4 --released --timeout 1ms
check "only a member can be" says 'needs the --db of a member' ctl wait ./keys --released
check "and it is in no other state then" says 'no other state' ctl wait ./db.4 --released --voting
check "three may not leave at once" says 'at most 2 of 7 voters may leave' signed no remove 0 remove 1 remove 2
check "the first two leave, and another moves" change remove 0 remove 1 move 6 "$(address 8)"
check "which stand by" logs 0 'are serving requests; this machine is not voting'
check "and are released" ctl wait ./db.1 --released --timeout 300
halt TERM 0 1
votes 2 3 4 5 6 || bail "five voters do not vote"
check "they are removed, and the third leaves" change forget 5 forget 6 remove "$(id_of 2)"
halt TERM 2
votes 3 4 5 6 || bail "four voters do not vote"

halt KILL 3
change "$(new_machine 7)" set ReplaceAfter=3s || bail "no standby"
boot 7
replaced() { members | grep -q "voter *$(address 7)"; }
check "a standby takes the place of the last first machine, which is dead" within 300 replaced
check "and votes" votes 7

kill $bench
wait $bench && "$bin/check-history" history >out
ok "a client with one session had all its answers, in a linear order" $?
touch enough
wait $counter
ok "the client has counted all the time" $?
sed 's/^/# /' count.log
[ "$(kv 102 get count100)" = "$(cat counted.100)" ] && [ "$(kv 102 list logged/ | wc -l)" = "$(cat counted.100)" ]
ok "and none of its $(cat counted.100) steps is lost" $?
done_testing
