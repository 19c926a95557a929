#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# Record a release's databases and journals, so that tests can check that later versions open them.
# Run this in an empty directory, with the release's programs in BIN, and archive the result:
#
#	make.sh BIN && tar -cSJf cluster-NAME.tar.xz *
#	make.sh BIN .../counter.py && tar -cSJf service-NAME.tar.xz *
#	make.sh BIN redis && tar -cSJf redis-NAME.tar.xz *
#	make.sh BIN mvcc && tar -cSJf mvcc-NAME.tar.xz *
#	make.sh BIN members && tar -cSJf members-NAME.tar.xz *
#	make.sh BIN limit && tar -cSJf limit-NAME.tar.xz *
#	make.sh BIN open && tar -cSJf open-NAME.tar.xz *
#	make.sh BIN version && tar -cSJf version-NAME.tar.xz *
#	make.sh BIN packed && tar -cSJf cluster-NAME.tar.xz *
#	make.sh BIN snapshot && tar -cSJf snapshot-NAME.tar.xz *
#	make.sh BIN origin && tar -cSJf origin-NAME.tar.xz *
#	make.sh BIN bundle && tar -cSJf bundle-NAME.tar.xz *
set -eu
bin=$(realpath "$1")
pids=() service=() settings=() size=()
# After a failure, the daemons would keep their ports.
trap 'jobs -p | xargs -r kill 2>/dev/null || true' EXIT
if [ "${2-}" = redis ]; then
	service=(--service redis)
elif [ "${2-}" = mvcc ]; then
	service=(--service mvcc)
	settings=(--set ReadOnly=yes --set Window=16 --set CheckpointInterval=8)
	size=(--journal-size 16M)
elif [ "${2-}" = open ]; then
	settings=(--set OpenClients=yes)
elif [ "${2-}" = limit ]; then
	settings=(--set Window=16 --set CheckpointInterval=8)
	size=(--map-size 1M --journal-size 16M)
elif [ "${2-}" = snapshot ] || [ "${2-}" = origin ]; then
	settings=(--set Window=16 --set CheckpointInterval=8)
	size=(--journal-size 16M)
elif [ "${2-}" = bundle ]; then
	exec "$bin/pbftctl" init 127.0.0.1:2770{0,1,2,3} -o bundles --set Window=16 \
		--set CheckpointInterval=8
elif [ "${2-}" = version ]; then
	cp "${0%/*}/../../Documentation/examples/counter.py" service
	sed 's/b"counter"/b"counter@2"/; s/ + 1)$/ + 1000)/' service >next
	chmod +x service next
	service=(--service exec:./service --next-service exec:./next)
	settings=(--set Window=16 --set CheckpointInterval=8)
	size=(--journal-size 16M)
elif [ $# -gt 1 ] && [ "$2" != members ] && [ "$2" != packed ]; then
	cp "$2" service
	service=(--service exec:./service)
fi

# start I [OPTION...]: start userspace replica I in the background
start()
{
	"$bin/pbftd" --userspace -c cluster.conf -k "keys/replica-$1.key" --self "$1" --db "db$1" \
		--journal "j$1" "${service[@]}" "${size[@]}" "${@:2}" >>"log$1" 2>&1 &
	pids[$1]=$!
}

# end SIGNAL I...: send the signal to these replicas, and wait until they have exited
end()
{
	local i
	for i in "${@:2}"; do kill "-$1" "${pids[$i]}"; done
	for i in "${@:2}"; do wait "${pids[$i]}" || true; done
}

# kv CLIENT ARGUMENT...: run pbft-kv as this client
kv() { "$bin/pbft-kv" -q -c cluster.conf -i "$1" -k "keys/client-$1.key" "${@:2}"; }

"$bin/pbftctl" genconf --clients 100-103 --keys keys "${settings[@]}" --replica \
	0=127.0.0.1:27700,1=127.0.0.1:27701,2=127.0.0.1:27702,3=127.0.0.1:27703 >cluster.conf
if [ "${2-}" = members ]; then
	"$bin/pbftctl" genkey admin.key
	"$bin/pbftctl" found -c cluster.conf --admin admin.key keys/replica-?.key >present.conf
	cp present.conf cluster.conf
fi
for i in 0 1 2 3; do start $i --genesis; done

# The archive "members" has three epochs, of which replica 3 misses the last. Its file "next" holds
# a further change that is signed but not submitted.
if [ "${2-}" = members ]; then
	export PBFT_CLUSTER=present.conf PBFT_KEY=keys/client-100.key
	for steps in 'set Window=128' 'rekey revoke 103' 'set Pipeline=2'; do
		"$bin/pbft-kv" put "before $steps" 1
		"$bin/pbftctl" change "$steps" >next
		"$bin/pbftctl" sign next -k admin.key
		[ "$steps" != 'rekey revoke 103' ] || end KILL 3
		[ "$steps" = 'set Pipeline=2' ] || "$bin/pbftctl" submit next
	done
	"$bin/pbft-kv" -0 dump >dump.expected
	end TERM 1 2
	end KILL 0
	rm -f log? present.conf db?/control
	exit
fi

# In the archive "limit", all four replicas have voted for a store limit of 1 MiB, and the store has
# no room for another large value.
if [ "${2-}" = limit ]; then
	for i in 0 1 2 3; do
		until grep -q 'agreed on a store limit' log$i; do sleep 0.1; done
	done
	for ((i = 0; i < 20; i++)); do kv 100 put "large/$i" "$(printf %050000d $i)"; done
	kv 100 -0 dump >dump.expected
	end TERM 1 2
	end KILL 0 3
	rm -f log? db?/control
	exit
fi

# For the archive "open", an unregistered client sends more requests than fit into one row of the
# table of open requests, or into the first quotas of the voters that relay them.
if [ "${2-}" = open ]; then
	"$bin/pbftctl" genkey open.key
	open=("$bin/pbft-kv" -q -c cluster.conf --open -k open.key)
	"${open[@]}" put count 0
	for ((i = 1; i <= 70; i++)); do "${open[@]}" cas count $((i - 1)) $i; done
	"${open[@]}" get count
	kv 100 put last 1
	"$bin/pbftctl" wait ./db1 --seq "$("$bin/pbftctl" show ./db0 --json | sed -n 's/.*"last_exec": *\([0-9]*\).*/\1/p')"
	end TERM 1 2
	end KILL 0 3
	"$bin/open-request-table" db1 >book.expected
	"$bin/open-request-table" db1 --quotas >allowances.expected
	rm -f log? db?/control
	exit
fi

# The archive "redis" has strings, hashes and lists. One of each is longer than a database page.
if [ "${2-}" = redis ]; then
	"$bin/pbft-redis" -c cluster.conf -k keys/client-100.key -l ./gateway 2>gateway.log &
	gateway=$!
	until grep -q listening gateway.log; do sleep 0.1; done
	{
		for ((i = 0; i < 300; i++)); do
			echo "set string/$i $((i * i))"
			echo "hset hash/$((i % 7)) field/$i value/$i"
			echo "rpush list/$((i % 5)) element/$i"
		done
		echo "setrange long 9000 end"
		echo "incr string/7"
		echo "lpop list/0 3"
		echo "hdel hash/1 field/1"
		echo "set for-long 1 ex 4000000000"
	} | redis-cli -s ./gateway >answers
	if grep -v '^\(OK\|[0-9]*\|element/[0-9]*\|\)$' answers; then exit 1; fi
	end KILL 0
	redis-cli -s ./gateway set after "the first primary was killed" | grep OK
	start 0
	"${0%/*}/redis-dump.sh" ./gateway >dump.expected
	kill "$gateway"
	end TERM 1 2
	end KILL 0 3
	rm -f log? answers gateway.log
	exit
fi

# The archive "mvcc" has a history that is purged up to revision 20 and compacted up to 30, a long
# key, a value that is stored in three pieces, and two leases, of which one expires soon.
# Three clients also have large stored results.
if [ "${2-}" = mvcc ]; then
	for ((i = 0; i < 60; i++)); do
		if ((i % 9 == 8)); then kv 100 del "key/$((i % 4))"; else kv 100 put "key/$((i % 4))" $i; fi
	done
	kv 100 compact 20
	sleep 12
	kv 100 put "$(printf %0500d 0)" "$(printf %0120000d 7)"
	printf 'then put key/0 both\nthen del key/1\n' | kv 100 txn
	kv 100 put kept 1 --lease "$(kv 100 lease grant 1000000)"
	kv 100 put expires 1 --lease "$(kv 100 lease grant 5)"
	for i in 101 102 103; do
		printf 'then get key/0\n%.0s' {1..100} | kv "$i" txn >/dev/null
	done
	kv 100 compact 30
	kv 100 --json watch '' --prefix --rev 30 --count 37 >events.expected
	kv 100 --json range key/ --prefix --rev 33 >range.expected
	end TERM 1 2
	end KILL 0 3
	rm -f log? db?/control
	exit
fi

# In the archive "version", the counter service has switched to its version 2, which adds 1000.
if [ "${2-}" = version ]; then
	for i in 0 1 2 3; do
		until grep -q 'has switched to version 2' log$i; do sleep 0.1; done
	done
	[ "$(kv 100 call counter)" = 1000 ]
	end TERM 1 2
	end KILL 0 3
	rm -f log? db?/control
	exit
fi

if [ "${2-}" = snapshot ] || [ "${2-}" = origin ]; then
	for ((i = 0; i < 300; i++)); do printf 'item/%s\t%0*d\n' $i $((1 + i * i / 8)) $i; done |
		kv 100 load -
	kv 100 -0 dump >dump.expected
	end TERM 0 1 2 3
	"$bin/pbftctl" snapshot save ./db0 backup --stopped --json >saved.json
	"$bin/pbftd" --dump-records --db db0 >records.expected
	rm -r db? j? log?
	sed -i 's/^Id = 0x.*/Id = 0x0000000000000001/' cluster.conf
	[ "$2" = origin ] || exit 0

	# The archive "origin" is a cluster that was restored from that snapshot, and then written
	# to.
	for i in 0 1 2 3; do
		"$bin/pbftctl" snapshot restore backup --unconfirmed -c cluster.conf --db db$i >/dev/null
	done
	"$bin/pbftd" --dump-head --db db0 >head.expected
	for i in 0 1 2 3; do start $i --genesis; done
	kv 100 put after restore
	kv 100 -0 dump >dump.expected
	end TERM 1 2
	end KILL 0 3
	rm -f log? db?/control records.expected
	exit
fi

# For the archive "service", increment counters, the last ones after killing the first primary.
if [ $# -gt 1 ] && [ "$2" != packed ]; then
	for ((i = 1; i <= 150; i++)); do
		[ $i != 120 ] || end KILL 0
		[ "$(kv 100 call "counter $((i % 7))")" = $(((i + 6) / 7)) ]
	done
	start 0
	kv 101 call last
	end TERM 1 2
	end KILL 0 3
	rm log?
	exit
fi

kv 100 put first 1
for ((i = 0; i < 1500; i++)); do
	printf 'item/%05d\t%s\n' "$i" "$(printf "%0$((64 * (1 + i % 7)))d" "$i")"
done >records
printf 'na\303\257ve\tvalue with '\''quotes'\'', "more" and trailing space \n' >>records
kv 101 load --exact records
# With the argument "packed", put packed requests, which carry several operations, into the journals,
# including ones with deferred results.
if [ "${2-}" = packed ]; then
	"$bin/pipeline-model" cluster.conf keys/client-102.key 102 store 3000 1 >/dev/null
	for key in chain1 large; do kv 102 del $key; done
	for ((i = 0; i < 130; i++)); do kv 102 put checkpoints $i; done
fi
# Write large values, because only then does the database store the hash sums of their pages, with a
# log of the changes.
for i in 1 2 3; do kv 101 put "large/$i" "$(printf %09000d "$i")"; done
kv 102 cas first 1 2
for i in 3 33 333; do kv 102 del "item/$(printf %05d $i)"; done

# Make one replica lag: the others continue beyond its window, and change their view once.
end KILL 3
for ((i = 0; i < 400; i++)); do printf 'later/%s\t%s\n' $i $i; done >later
kv 103 load later
for i in 1 2; do kv 101 put "large/$i" "$(printf %09001d "$i")"; done
end KILL 0
start 3
kv 100 put second "after the first primary was killed"
start 0
kv 100 -0 dump >dump.expected
end TERM 1 2
end KILL 0 3
rm -f log? records later
