#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster changes epochs while clients increment counters: new parameters, seven voters, new
# machines, and four voters again. Nodes that missed epochs return with their old files.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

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
new_cluster Window=64 CheckpointInterval=16 Timeout=500ms Heartbeat=200ms Mac=siphash128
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

check "a change of parameters begins a new epoch" \
	change set Window=48 set CheckpointInterval=12 set Mtu=1200 'set Mac=hmac(sha256)'
check "all four replicas vote in the new epoch" votes 0 1 2 3
check "a replica uses the new window in the new epoch" \
	sh -c "'$bin/pbftctl' show ./db.2 --json | grep -q '\"window\": *48'"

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
ok $? "a request for an epoch certificate is answered, unless any bit is wrong or byte missing"

halt TERM 3
for round in 1 2 3; do
	check "epoch $((round + 2)) begins without replica 3" change rekey
done
[ "$(cat keys/* db.0/members/* | grep -c -a -F "$(head -c 44 first.key)")" = 0 ]
ok $? "a voter's first private key is in no file after key rotations"
halt TERM 2
boot 3
check "a replica that missed three epochs votes again, while another one is down" votes 3
check "the returned replica completes the quorum for an epoch change" change rekey
rm -r db.2 journal.2
boot 2
check "a replica that has lost its disk finds its id by its key, and votes" votes 2
check "the replica that lost its disk did not vote at first" \
	logs 2 'has no record of its votes in epoch'
cp first.conf fixed.conf
chmod a-w fixed.conf
sees() { client_conf=fixed.conf kv 101 status >out && cmp first.conf fixed.conf; }
check "status works with an old, read-only cluster file, and leaves it unchanged" within 300 sees
client_conf=first.conf check "a client that missed epochs is served with its first cluster file" \
	kv 101 put woke up
check "the client's old cluster file is updated to the current one" cmp first.conf cluster.conf

check "three machines are added as standbys" \
	change "$(new_machine 4)" "$(new_machine 5)" "$(new_machine 6)"
for m in 4 5 6; do boot $m; done
check "wait --released succeeds for a standby" within 300 ctl wait ./db.4 --released --timeout 1
check "four voters become seven" change add 4 add 5 add 6
check "two of the seven voters may be faulty" grep -q '7 voters, 2 may be faulty' out
check "the new voters fetch the state, and all seven vote" votes 0 1 2 3 4 5 6
check "wait --released times out for a new voter" \
	says 'timeout; the machine is not released' ctl wait ./db.4 --released --timeout 1ms
check "wait --released needs the database of a member" \
	says 'needs the --db of a member' ctl wait ./keys --released
check "wait --released cannot be combined with another state" \
	says 'no other state' ctl wait ./db.4 --released --voting
check "three of seven voters may not leave at once" \
	says 'at most 2 of 7 voters may leave' signed no remove 0 remove 1 remove 2
check "two voters leave, and another moves to a new address" \
	change remove 0 remove 1 move 6 "$(address 8)"
check "a removed voter logs that it no longer votes" \
	logs 0 '; this machine is not voting'
check "a removed voter is released" ctl wait ./db.1 --released --timeout 300
halt TERM 0 1
votes 2 3 4 5 6 || bail "five voters do not vote"
check "two former voters are forgotten, and a third voter leaves" \
	change forget 5 forget 6 remove "$(id_of 2)"
halt TERM 2
votes 3 4 5 6 || bail "four voters do not vote"

halt KILL 3
change "$(new_machine 7)" set ReplaceAfter=3s || bail "no standby"
boot 7
replaced() { members | grep -q "voter *$(address 7)"; }
check "a standby automatically replaces the last original voter, which has crashed" \
	within 300 replaced
check "the standby that replaced the crashed voter votes" votes 7

kill $bench
wait $bench && "$bin/check-history" history >out
ok $? "a client with one session got all its replies, and its history is linearizable"
touch enough
wait $counter
ok $? "a client has incremented its counter through all epochs without a failure"
sed 's/^/# /' count.log
[ "$(kv 102 get count100)" = "$(cat counted.100)" ] && [ "$(kv 102 list logged/ | wc -l)" = "$(cat counted.100)" ]
ok $? "none of the client's $(cat counted.100) increments is lost"
done_testing
