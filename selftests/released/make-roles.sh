#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# make-roles.sh BIN: write the contents of a roles-NAME.tar.xz to the current directory, with the
# programs in BIN. It needs mdb_dump. If the replicas finish the large deletion before they are
# stopped, it fails and must be repeated.
set -eu
PATH=$1:$PATH

operator() { pbft-kv -c cluster/cluster.conf -k cluster/client.key "$@"; }
tenant() { pbft-kv -c tenant/cluster.conf -k tenant/client.key "$@"; }

start()
{
	for m in 0 1 2 3; do
		pbftd --userspace -c m$m/r.conf -k m$m/r.key --db m$m/r/db --journal m$m/r/journal \
			--journal-size 16M --service mvcc "$@" 2>>log &
		echo $! >pid.$m
	done
}

signal()
{
	name=$1
	shift
	for m; do read -r pid <"pid.$m" && kill "-$name" "$pid"; done
}

pbftctl init 127.0.0.1:27700 127.0.0.1:27701 127.0.0.1:27702 127.0.0.1:27703 --set Window=16 \
	--set CheckpointInterval=8 --set Retain=unset >/dev/null
for m in 0 1 2 3; do pbftctl join cluster/127.0.0.1_2770$m.bundle --userspace --dir m$m >/dev/null; done
trap 'signal KILL 0 1 2 3' EXIT
start --retain 1s
operator revision >/dev/null
pbftctl change -c cluster/cluster.conf allow tenant write own/ allow tenant read shared/ \
	share tenant 50 >next
pbftctl sign next -c cluster/cluster.conf -k cluster/admin.key
pbftctl submit next -c cluster/cluster.conf -k cluster/client.key
pbftctl invite tenant --client --role tenant
pbftctl join cluster/tenant.bundle --dir tenant
operator put secret 1
operator put shared/a 2
while operator get --rev 2 secret >/dev/null; do sleep 0.1; done
signal TERM 0 1 2 3
wait

start --retain 1h
for size in 496 497 1000 2044 4092; do tenant put "own/$(printf "%0${size}d" 1)" $size; done
tenant put "own/$(printf %04092d 2)" "$(seq 20000)"
tenant lease grant 1000000 >lease.tenant
operator lease grant 1000000 >lease.operator
sleep 15	# the compaction ends, and from cluster version 4 on the lease clock falls asleep
tenant put --lease "$(cat lease.tenant)" "own/leased/$(printf %0600d 0)" 3
operator --json range '' --prefix >range.expected
# Few long keys make a deletion large, and they compress well.
seq -f "own/many/$(printf %04000d 0)%g	" 1400 | tenant load -
echo $(($(operator revision) + 1)) >deleted-at
tenant del --prefix own/many/
signal KILL 2 3
signal TERM 0 1
wait
trap - EXIT
pbftctl snapshot save m0/r/db backup --stopped
pbftctl init 127.0.0.1:27700 127.0.0.1:27701 127.0.0.1:27702 127.0.0.1:27703 --set Window=16 \
	--set CheckpointInterval=8 --from backup --unconfirmed -o rescued >/dev/null
pbftctl snapshot restore backup -c rescued/cluster.conf --db restored
for db in m0/r/db restored; do mdb_dump -p -s kv $db | grep -x ' R'; done
for m in 0 1; do pbftctl compact m$m/r/db; done
rm -r log next pid.? restored
