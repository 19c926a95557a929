#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# One replica's cluster file differs in a setting that must match. Both sides must report the
# setting and its values, or why they reject each other's messages.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

# reports I PATTERN: succeed if replica I's log, pbftctl show and pbftctl wait all match the pattern
reports()
{
	grep -q -e "$2" "log.$1" && "$bin/pbftctl" show "./db.$1" | grep -q -e "$2" &&
		"$bin/pbftctl" wait "./db.$1" --synced --timeout 1ms 2>&1 | grep -q -e "timeout.*$2"
}

doctor_reports() { "$bin/pbftctl" doctor ./db.0 | grep -q -e "$1"; }

# with SETTING VALUE: write other.conf, a copy of cluster.conf with this [Cluster] setting changed
with()
{
	awk -F " *= *" -v key="$1" -v value="$2" '
		/^\[/ { section++ }
		section == 1 && $1 == key { next }
		{ print }
		/^\[Cluster\]/ { print key " = " value }' cluster.conf >other.conf
}

# mismatch NAME OURS THEIRS [DOCTOR]: start replica 3 with other.conf. Check that replica 0 reports
# the pattern OURS, replica 3 THEIRS, and pbftctl doctor DOCTOR.
mismatch()
{
	rm -rf db.3
	conf=other.conf
	start 3 --genesis
	conf=''
	check "$1: a peer reports the mismatch" within 60 reports 0 "$2"
	check "$1: the misconfigured replica reports the mismatch" within 60 reports 3 "$3"
	[ -z "${4-}" ] || check "$1: doctor reports the mismatch" within 60 doctor_reports "$4"
	kill "$pid"
	within 60 gone "$pid" || bail "replica 3 does not end"
}

new_cluster
for i in 0 1 2; do start $i --genesis; done
kv 100 put first 1 || bail "three replicas do not answer"
with CheckpointInterval 4
mismatch "another checkpoint interval" 'replica 3 has CheckpointInterval = 4, this one 8' \
	'has CheckpointInterval = 8, this one 4'
with Window 32
mismatch "another window" 'replica 3 has Window = 32, this one 16' 'has Window = 16, this one 32'
with ReadOnly no
mismatch "another ReadOnly" 'replica 3 has ReadOnly = 0, this one 1' 'ReadOnly = 1'
with Mtu 1200
mismatch "another Mtu" 'replica 3 has Mtu = 1200' 'has Mtu = .*, this one 1200'
"$bin/pbftctl" genkey new.key
new=$("$bin/pbftctl" pubkey new.key)
printf '[Replica]\nId = 4\nPublicKey = %s\nEndpoint = 127.0.0.2:%s\n' "$new" $port | cat cluster.conf - >other.conf
mismatch "one more member" 'replica 3 has a different membership: 5 replicas, this one 4' \
	'4 replicas, this one 5'
sed "s|$("$bin/pbftctl" pubkey keys/replica-2.key)|$new|" cluster.conf >other.conf
mismatch "another member" "replica 3 has a different membership: a replica's PublicKey" \
	"a replica's PublicKey"
with Turn 3
mismatch "another Turn" \
	'replica 3 has Turn = 3, this one 0' 'has Turn = 0, this one 3' 'Replica 3 has Turn = 3'
with OpenClients yes
mismatch "another OpenClients" \
	'replica 3 has OpenClients = yes, this one no' 'has OpenClients = no, this one yes' \
	'Replica 3 has OpenClients = yes'
with FaultModel crash
mismatch "another fault model" 'replica 3 has FaultModel = crash, this one byzantine' \
	'has FaultModel = byzantine, this one crash' 'Replica 3 has FaultModel = crash'
sed '/^Id = 2$/a Weight = 2' cluster.conf >other.conf
mismatch "another weight" "replica 3 has a different membership: a replica's Weight" "a replica's Weight"
with Epoch 7
mismatch "another epoch" 'replica 3 is rejected: it has Epoch = 7, this one 1' \
	'Epoch = 1, this one 7'
with Mac siphash128
mismatch "another MAC, encrypted" 'replica 3 has Mac = siphash128' 'this one siphash128' \
	'Replica 3 has Mac = siphash128'
with Id 77
mismatch "another cluster" 'replica 3 is rejected: it has a different cluster Id' \
	'different cluster Id'
check "the other three replicas still serve" kv 100 put second 2
rm -rf db.3
start 3
check "a peer is synced once replica 3 has the same cluster file" \
	"$bin/pbftctl" wait ./db.0 --synced --timeout 120

# Without encryption, another Mac makes all of a replica's messages fail authentication.
stop_all
rm -rf db.* keys
new_cluster Window=16 CheckpointInterval=8 Encrypt=no
for i in 0 1 2; do start $i --genesis; done
with Mac siphash128
mismatch "another MAC" 'replica 3 is rejected: it has Mac = siphash128' 'this one siphash128'
done_testing
