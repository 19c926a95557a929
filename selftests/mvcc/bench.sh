#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# bench.sh userspace|kernel|etcd: benchmark the service mvcc on four userspace or kernel replicas,
# or run the same workloads on three members of etcd. `make bench-mvcc` runs all three, the kernel
# replicas in a VM.
#
# Each ratio is the median of ROUNDS alternating measurements. KEYS is the size of the store that is
# rewritten under continuous compaction, on userspace replicas. The files are below TMPDIR.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../user/lib.sh"

system=${1:?userspace, kernel or etcd}
ROUNDS=${ROUNDS:-5} KEYS=${KEYS:-1000000} TIME=${TIME:-2}

# start_replica I SERVICE: start replica I with this service, in userspace or in the kernel as
# $system says.
start_replica()
{
	if [ "$system" = userspace ]; then
		start "$1" --genesis --service "$2"
		return
	fi
	"$bin/pbftctl" del "r$1" 2>/dev/null
	: >"log.$1"
	"$bin/pbftd" -i "r$1" -c cluster.conf -k "keys/replica-$1.key" --db "db.$1" --genesis \
		--journal-mode none --service "$2" >"log.$1" 2>&1 &
	pids="$pids $!"
}

# fresh SERVICE: replace the running cluster with an empty one that runs this service.
fresh()
{
	stop_all
	rm -rf db.*
	[ "$system" = userspace ] || for n in 0 1 2 3; do "$bin/pbftctl" down "r$n" 2>/dev/null; done
	for n in 0 1 2 3; do start_replica $n "$1"; done
	all_ready
}

rate()
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-163 -w put -s "$TIME" -j - \
		2>load.log | sed -n 's/.*"throughput": *\([0-9.]*\).*/\1/p' | head -n 1
}

watchers() { exec "$bin/mvcc-bench" watchers 100; }
writers() { exec "$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-115 -w put -s 600; }
latencies() { "$bin/mvcc-bench" latency; }

use_etcd()
{
	# shellcheck source=selftests/etcd/lib-bench.sh
	. "$USER_TEST/selftests/etcd/lib-bench.sh"
	build_generator
	start_members
	within 60 find_leader 2>/dev/null || bail "etcd has no leader"
	fresh() { :; }
	rate() { "$generator" "$leader" put 64 "$TIME" | cut -d ' ' -f 1; }
	watchers() { exec "$generator" "$leader" idle 100 600; }
	writers() { exec "$generator" "$leader" put 16 600; }
	latencies()
	{
		for mode in put watch; do "$generator" "$leader" $mode 1 1; done |
			awk '{ printf "%.0f ", $2 * 1000 } END { print "" }'
	}
}

# beside BACKGROUND MEASUREMENT: run the function MEASUREMENT while the function BACKGROUND adds
# load
beside()
{
	: >background
	$1 >background 2>&1 &
	job=$!
	[ "$1" = writers ] || within 120 [ -s background ] || bail "the watchers do not start"
	$2
	kill "$job"
	wait "$job" 2>/dev/null
}

# report WHAT: read lines of two numbers, and print the median ratio of the second to the first
report()
{
	awk '{ print $2 / $1, $1, $2 }' | sort -n | sed -n "$(((ROUNDS + 1) / 2))p" |
		awk -v what="$system: $1" '{ printf "%s: %.2f (%.0f over %.0f)\n", what, $1, $3, $2 }'
}

[ "$system" != etcd ] || use_etcd
client_ids=100-299
plain_cluster ReadOnly=yes InlineMax=16384 \
	"Timeout=$([ "$system" = kernel ] && echo 10s || echo 1s)"

for _ in $(seq "$ROUNDS"); do
	if [ "$system" != etcd ]; then
		fresh kv
		plain=$(rate)
	fi
	fresh mvcc
	alone=$(rate)
	echo "${plain-} $alone" >>rates
	fresh mvcc
	echo "$alone $(beside watchers rate)" >>watched
	latencies >>idle
	beside writers latencies >>loaded
done
[ "$system" = etcd ] || report "puts a second of 64 clients, mvcc over the plain store" <rates
report "puts a second with 100 clients that watch other keys, over without" <watched
report "us until the event has arrived, over those of the put, idle" <idle
report "the same beside 16 busy writers" <loaded
[ "$system" = userspace ] || exit 0
fresh mvcc
"$bin/mvcc-bench" churn "$KEYS" 4
"$bin/mvcc-bench" largest
echo "view changes meanwhile: $(field 0 view)"
