#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A snapshot of the service mvcc keeps revisions, large values and leases, and a watcher of the old
# cluster learns that it must start again.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

ctl() { "$bin/pbftctl" "$@" >out 2>err || bail "$(cat err)"; }
absent() { kv 100 get "$1" >/dev/null 2>&1; [ $? -eq 1 ]; }

new_cluster Window=32 CheckpointInterval=16
start_all --service mvcc
head -c 300000 /dev/urandom >large
{
	kv 100 put a 1 && kv 100 put a 2 && kv 100 put large --file large &&
		lease=$(kv 100 lease grant 3600) && kv 100 put --lease "$lease" leased 1 &&
		saved=$(kv 100 revision) && kv 100 watch a --rev 2 --count 2 >events
} || bail "the cluster does not answer"
caught_up
ctl snapshot save ./db.0 backup
{ kv 100 put a lost && kv 100 put a 'also lost' && seen=$(kv 100 revision); } ||
	bail "the cluster does not answer after the snapshot"
stop_all

rm -r db.?
sed -i '/^\[Cluster\]/a Epoch = 2' cluster.conf
for i in 0 1 2 3; do ctl snapshot restore backup --unconfirmed -c cluster.conf --db db.$i; done
for i in 0 1 2 3; do start $i --genesis --service mvcc; done

check "the revision has not fallen, even before a write" [ "$(kv 100 revision)" -gt "$seen" ]
check "a key keeps its revision" [ "$(kv 100 range leased | cut -f 1)" = "$saved" ]
kv 100 watch a --rev 2 --count 2 | cmp - events
ok $? "a restore keeps the history of a key"
kv 100 get -0 large | cmp - large
ok $? "a restore keeps a large value"
kv 100 lease show "$lease" | grep -q leased
ok $? "a restore keeps a lease with its key"

for value in 3 4 5; do kv 100 put a $value; done
check "no revision of the old cluster is used again" \
	[ "$(kv 100 range a | cut -f 1)" -gt $((seen + 3)) ]
kv 100 watch a --rev $((seen + 1)) --count 1 >out 2>err
[ $? -eq 1 ] && [ ! -s out ] && grep -q 'resumes at revision' err
ok $? "a watcher that has seen lost writes must start again"

short=$(kv 100 lease grant 1) && kv 100 put --lease "$short" short 1 2>/dev/null
check "the daemons of the new cluster let leases expire" within 120 absent short
kv 100 lease revoke "$lease" && absent leased
ok $? "the restored lease can be revoked"
done_testing
