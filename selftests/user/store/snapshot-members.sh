#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster that is restored from a snapshot must keep refusing revoked clients, even with a cluster
# file from before their revocation.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

ctl() { "$bin/pbftctl" "$@" >out 2>err; }
start_four()
{
	for n in 0 1 2 3; do
		start $n --genesis --journal j.$n --journal-size 16M --service redis
	done
}
is_refused() { ! seconds=1 kv "$1" get secret >/dev/null 2>&1; }

new_cluster
mv cluster.conf fixed.conf
ctl genkey admin.key
"$bin/pbftctl" found -c fixed.conf --admin admin.key keys/replica-?.key >cluster.conf
cp cluster.conf client.conf
client_conf=client.conf
start_four
kv 100 put secret 1 || bail "the cluster does not answer"
"$bin/pbftctl" change -c client.conf revoke 101 >next
ctl sign next -c client.conf -k admin.key
ctl submit next -c client.conf -k keys/client-103.key || bail "$(cat err)"
caught_up
ctl snapshot save ./db.0 backup || bail "$(cat err)"
"$bin/pbft-bench" -c client.conf -k keys/client-100.key -w get -r 20 -s 600 -I 0.1 >bench 2>&1 &
load=$!
pids="$pids $load"
within 120 [ -s bench ]
check "the cluster confirms the snapshot to a client whose key is in use" \
	ctl snapshot verify backup -c client.conf -k keys/client-100.key
kill -INT $load
wait $load
stop_all
rm -r db.? j.?

sed -i '/^\[Cluster\]/a Epoch = 2' fixed.conf
no_admins() { ! ctl snapshot restore backup --unconfirmed -c fixed.conf --db db.0 && grep -q 'client 101' err; }
check "restore refuses a file without administrators that lists a revoked client" no_admins
check "restore accepts a revoked client that --new-client names" \
	ctl snapshot restore backup --unconfirmed -c fixed.conf --db named --new-client 101

sed -i 's/^Epoch = 1/Epoch = 2/' cluster.conf
cp cluster.conf client.conf
sed '/^Id = 101$/a Name = billing' cluster.conf >named.conf
ctl snapshot restore backup --unconfirmed -c named.conf --db db.named
check "the restore shows a client's name" grep -q 'client 101 (billing) is not served' err
for i in 0 1 2 3; do ctl snapshot restore backup --unconfirmed -c cluster.conf --db db.$i || bail "$(cat err)"; done
check "the restore names the client that it leaves out" grep -q 'client 101 is not served' err
start_four
check "a client that was not revoked reads its data after the restore" \
	[ "$(kv 100 get secret)" = 1 ]
check "the revoked client is not served after the restore" is_refused 101
rekey()
{
	ctl members -c client.conf -k keys/client-103.key &&
		"$bin/pbftctl" change -c client.conf rekey >next &&
		ctl sign next -c client.conf -k admin.key &&
		ctl submit next -c client.conf -k keys/client-103.key && grep -q '^epoch 3' out
}
check "the restored cluster can change its members" rekey
done_testing
