#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# make-crash.sh BIN KIND: write the contents of a crash-KIND.tar.xz to the current directory. The
# writes depend on a rule of cluster version 0, so BIN must have the programs of release 0.5.0. All
# four replicas are then killed, at the moment that KIND names:
#
#	power-cut	only the journals have the writes; twin/ has another history of the same cluster
#	view-change	replicas 2 and 3 have left view 0, and the next primary is down
#	change-waits	a change of the members waits for a new voter, which has never run
#	epoch-ends	a change has set the end of the epoch, and the log has not reached that;
#			this needs a slow disk, or the epoch is over before the kill
set -eu
PATH=$(realpath "$1"):$PATH kind=$2 pids=()
export PBFT_CLUSTER=$PWD/cluster.conf PBFT_KEY=$PWD/keys/client-100.key

start()
{
	for i in 0 1 2 3; do
		pbftd --userspace --genesis -c "$PBFT_CLUSTER" -k "${PBFT_KEY%/*}/replica-$i.key" \
			--db db$i --journal j$i --journal-size 40M --service mvcc 2>log$i &
		pids[i]=$!
	done
	for i in 0 1 2 3; do until grep -qsw ready log$i; do sleep 0.1; done; done
}

# end SIGNAL: end all processes
end()
{
	kill "-$1" "${pids[@]}" 2>/dev/null || true
	wait "${pids[@]}" 2>/dev/null || true
	pids=()
}

submit()
{
	pbftctl change "$@" >next
	pbftctl sign next -k admin.key
	pbftctl submit next &
	pids+=($!)
}

trap 'end KILL' EXIT
pbftctl genconf --clients 100-103 --keys keys --set Window=32 --set CheckpointInterval=16 \
	--set Heartbeat=2s --set Timeout=5s -o cluster.conf \
	--replica 0=127.0.0.1:27700,1=127.0.0.1:27701,2=127.0.0.1:27702,3=127.0.0.1:27703
if [ "$kind" = power-cut ]; then
	mkdir twin
	cd twin
	start
	for i in 1 2 3 4 5 6; do pbft-kv put balance $i; done
	pbftctl wait ./db3 --synced
	end TERM
	rm -r log? db[01] j[01]
	cd ..
elif [ "$kind" != view-change ]; then
	pbftctl genkey admin.key
	pbftctl found -c cluster.conf --admin admin.key keys/replica-?.key >next
	mv next cluster.conf
fi

# Version 3 stores the long key. The next put then has another revision, and the transaction
# fails.
start
if pbft-kv put "$(printf %0600d 0)" refused; then exit 1; fi
pbft-kv put balance 100
printf 'mod("balance") = "2"\n\nput balance 200\n\n' | pbft-kv txn
[ "$(pbft-kv get balance)" = 200 ]
pbft-kv -0 dump >dump.expected

case $kind in
view-change)
	kill -KILL "${pids[0]}" "${pids[1]}"
	pbft-kv -t 60 put unanswered 1 &
	pids+=($!)
	for i in 2 3; do until grep -q 'view 1' log$i; do sleep 0.1; done; done
	;;
change-waits)
	pbftctl genkey keys/replica-4.key
	submit standby 127.0.0.1:27704 "$(pbftctl pubkey keys/replica-4.key)" \
		"$(pbftctl pubkey --sign keys/replica-4.key)" replace 3 4
	until pbftctl members | grep -q waits; do sleep 0.1; done
	;;
epoch-ends)
	submit set Pipeline=2
	until pbftctl show ./db3 --json | grep -q '"last_exec": *[2-9][0-9]'; do :; done
	;;
esac
end KILL
rm -f log? next
find . -type s -delete
find . -name 'j?' -exec fallocate --dig-holes {} \;
