#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# An administrator turns encryption on under load. A packet capture must contain the keys and values
# of every kind of request before that change, and none after it. Nodes with the other setting must
# be refused and told why.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

# Outside of a namespace of our own, the capture would see other programs' traffic.
unshare -rn true 2>/dev/null || skip_all 'there is no network namespace to capture in'

journal_size=16M
new_cluster Window=16 CheckpointInterval=8 Timeout=500ms OpenClients=yes Encrypt=no
found
for m in 0 1 2 3; do boot $m --genesis; done
members >out
ctl genkey open.key

open_kv() { "$bin/pbft-kv" -c cluster.conf --open -k open.key -t 120 "$@"; }
repeat() { yes "$1" | head -n "$2" | tr -d '\n'; }
captured() { grep -a -q -F -- "$1" capture; }
counter() { ctl show "./db.$1" --json | tr -d ' "' | tr , '\n' | sed -n "s/.*$2://p" | head -n 1; }
counts() { [ "$(counter "$@")" -gt 0 ]; }

all_report() { kv 100 status 2>&1 | grep -q '4 of 4 replicas take part'; }

# Send the marker $1, and succeed if the capture file has it. It then has all earlier packets too.
flushed()
{
	python3 -c 'import socket, sys
socket.socket(type=socket.SOCK_DGRAM).sendto(sys.argv[1].encode(), ("127.0.0.1", 9))' "$1"
	captured "$1"
}

# use_paths TAG: write and read small, medium and large values and one of an open client, so that
# every message path carries a value that begins with TAG
use_paths()
{
	kv 100 put "$1-key" "$1-small" && [ "$(kv 101 get "$1-key")" = "$1-small" ] &&
		kv 100 put medium "$(repeat "$1-medium" 50)" &&
		kv 100 put large "$(repeat "$1-large" 4000)" &&
		[ "$(kv 101 get large)" = "$(repeat "$1-large" 4000)" ] &&
		open_kv put mine "$1-open" && [ "$(open_kv get mine)" = "$1-open" ]
}

python3 "$USER_TEST/selftests/user/network/capture.py" capture &
pids="$pids $!"
within 60 flushed begin 2>/dev/null || bail "there is no capture"
check "all message paths work without encryption" use_paths plain
within 60 flushed middle
for what in key small medium large open; do
	check "the unencrypted capture contains plain-$what" captured "plain-$what"
done

cp cluster.conf before.conf
cp cluster.conf load.conf
seq 200 | sed 's/.*/load-&\tvalue &/' >records
load() { until [ -e enough ]; do client_conf=load.conf kv 102 -q load records || exit; done; }
halt TERM 3
signed on set Encrypt=yes
check "enabling Encrypt waits for a voter that is down" submit_pending on
load >load.log 2>&1 &
loader=$!
pids="$pids $loader"
boot 3
encrypts() { members >out && grep -q '^Encrypt = yes' cluster.conf; }
check "enabling Encrypt takes effect when all voters run" within 300 encrypts
touch enough
check "a client keeps loading records while encryption is turned on" wait $loader
check "no record is lost while encryption is turned on" kv 101 -q verify records
votes 0 1 2 3 || bail "not all vote in the new epoch"

check "all message paths work with encryption" use_paths secret
check "a replica rotates its keys with encryption on" ctl rotate-key ./db.0 7
CLOCK_AHEAD=90000 LD_PRELOAD=$wrong_clock kv 103 put ahead secret-ahead
ok $? "a client whose clock is a day ahead is served"
change "$(new_machine 4)" || bail "no standby"
boot 4
check "a standby replaces a voter" change replace 2 4
check "the new voter fetches the state and votes" votes 4
check "a client gets the reports of all replicas" within 120 all_report
within 60 flushed end
check "the capture contains no key or value that was sent with encryption on" \
	sh -c '! grep -a -q -F secret- capture'

sed '/^Encrypt/d' cluster.conf >wrong.conf
python3 "$USER_TEST/selftests/user/network/capture.py" capture &
pids="$pids $!"
within 60 flushed restarted 2>/dev/null || bail "there is no capture"
client_conf=wrong.conf seconds=3 kv 100 put key withheld-secret >out 2>&1
within 60 flushed withheld-end && ! captured withheld-secret
ok $? "a client without Encrypt withholds its operation"
check "a client without Encrypt reports why it gets no answer" grep -q 'has Encrypt = no' out
check "a replica counts the plaintext datagrams that it drops" counts 0 drop_plaintext
check "a replica logs the client that lacks Encrypt" \
	logs 0 'client 100: its cluster file lacks Encrypt = yes'
check "a client with the cluster file from before encryption follows the change" \
	[ "$(client_conf=before.conf kv 101 get ahead)" = secret-ahead ]
stop_all

rm -r db.* keys
new_cluster
sed 's/^Encrypt.*/Encrypt = no/' cluster.conf >wrong.conf
for m in 0 1 2; do start $m --genesis; done
conf=wrong.conf start 3 --genesis
check "a cluster works without its replica that lacks Encrypt" kv 100 put first 1
check "the replica that lacks Encrypt logs the mismatch" logs 3 'it has Encrypt = yes, this one no'
check "a peer logs why it rejects the replica that lacks Encrypt" \
	logs 0 'replica 3 is rejected: it has Encrypt = no'
check "doctor reports the replica that lacks Encrypt" \
	says 'Replica 3 has Encrypt = no, replica 0 has yes' ctl doctor ./db.0
check "the replica that lacks Encrypt has executed nothing" [ "$(field 3 last_exec)" = 0 ]
done_testing
