#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A running cluster gets administrators, who register and revoke clients. An invalid change is
# refused with its reason, and one that cannot start is dropped.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

new_cluster Window=64 CheckpointInterval=16 Timeout=500ms Heartbeat=3s
for m in 0 1 2 3; do boot $m --genesis; done
all_ready
kv 100 put before 1 || bail "no answer"
check "a file without administrators allows no change" says 'has no [Admin]' signed no rekey
check "pbftctl found needs the key of each replica" says 'give a KEY for each' \
	ctl found -c cluster.conf --admin keys/client-100.key keys/replica-0.key
found
check "syncconf cannot enable membership changes" \
	says 'is read when pbftd starts' ctl syncconf ./db.0 cluster.conf
check "a daemon with administrators needs a journal" says 'needs a journal' \
	"$bin/pbftd" -u -c cluster.conf -k keys/replica-0.key --db none --journal-mode none
unfounded() { ctl members -c cluster.conf -k keys/client-103.key --timeout 1 2>&1 | grep -q 'not in the replicated log yet'; }
for m in 0 1 2 3; do
	[ $m != 2 ] || check "two daemons with the new file cannot put the membership in the log" \
		within 120 unfounded
	halt TERM $m
	rm "conf.$m"
	boot $m
	votes $m || bail "replica $m does not vote"
done
members >out
check "four daemons with the new file put the membership in the log" \
	grep -q 'epoch 1, change 0: 4 voters.* 4 clients; 2 of 3' out

(umask 077 && ctl genkey >keys/client-110.key)
cp cluster.conf old.conf
ctl change -c cluster.conf client 110 "$(ctl pubkey keys/client-110.key)" revoke 101 >one
signed rival rekey
check "an unsigned change is refused" says 'the change has 0 of the 2 signatures' submit one
sign one 2 && sign one 2
check "the signer is shown what the change does" grep -q 'client 101 is revoked' out
check "a change with one of two required signatures is refused" \
	says 'the change has 1 of the 2 signatures' submit one
check "a client cannot sign" says 'belongs to no administrator' \
	ctl sign one -c cluster.conf -k keys/client-100.key
sign one 3
sed 's/revoke 101/revoke 102/' one >forged
check "a change that was edited after signing is refused" \
	says 'does not match the text of this change' submit forged
submit one --dry-run && members >out
check "a dry run changes nothing" grep -q 'change 0' out
{ printf '\357\273\277# geprüft\n'; cat one; } | sed 's/$/\r/' >mailed
check "a signed change is accepted, even with a BOM and CRLF" submit mailed
[ "$(kv 110 get before)" = 1 ]
ok $? "the new client is served, with no restart"
client_conf=old.conf check "the revoked client gets an error" says 'this client was revoked' kv 101 call x
check "a replayed change is refused" says 'number 1 is already used' submit one
check "a change whose number another change has taken is refused" \
	says 'number 1 is already used' submit rival
ctl change -c cluster.conf set Window=128 set Window=256 >twice 2>out
check "pbftctl change warns of a parameter that is set twice" grep -q 'Window=128 has no effect' out
check "pbftctl change refuses to write an invalid change" \
	says 'the window must be a multiple' signed no set Window=17
check "syncconf cannot restore a revoked client" \
	says 'use pbftctl apply to reconfigure' ctl syncconf ./db.0 old.conf

signed absent "$(new_machine 4)" add 4 set Window=1024 set CheckpointInterval=64
waiting() { wait_s=1 submit absent; members | grep -q 'change 2 waits for replicas 0, 1, 2, 3 and 4'; }
check "a change that cannot begin names the replicas that it waits for" within 120 waiting
check "a voter logs why it is not ready for the next epoch" logs 0 'not ready for epoch 2: '
signed other rekey
check "a second change is refused while one is pending" \
	says 'change 2 is still pending' submit other
check "a pending change can be dropped" change drop
check "dropping a pending change keeps the epoch" grep -q 'epoch 1, change 3: 4 voters' out

halt KILL 0 1 2 3
sed 's/^Epoch = 1/Epoch = 2/' cluster.conf >edited.conf
check "an epoch that is raised by hand is refused" says 'raised by hand' \
	timeout 120 "$bin/pbftd" -u -c edited.conf -k keys/replica-0.key --db db.0 --journal journal.0
for m in 0 1 2 3; do boot $m; done
check "the new client is served after all replicas crash and restart with old files" \
	kv 110 put after 1

cp cluster.conf old.conf
signed own revoke 103
check "a client cannot submit its own revocation" says 'as a client that remains' submit own
check "another client can submit that revocation" \
	sh -c '"$@" >out' sh "$bin/pbftctl" submit own -c cluster.conf -k keys/client-102.key
client_conf=old.conf check "a put by a revoked client names the revocation" \
	says 'this client was revoked' kv 103 put x 1
printf 'x\t1\n' >table
client_conf=old.conf check "a load by a revoked client names the revocation" \
	says 'this client was revoked' kv 103 load table
done_testing
