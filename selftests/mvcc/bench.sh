#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# What the service mvcc costs, on four userspace replicas: make bench-mvcc.
#
# Each ratio is the median of ROUNDS alternating measurements. KEYS is the size of the store that is
# rewritten under continuous compaction. The files are below TMPDIR.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"

ROUNDS=${ROUNDS:-3} KEYS=${KEYS:-1000000} TIME=${TIME:-3}

fresh()		# SERVICE
{
	stop_all
	rm -rf db.*
	start_all --service "$1"
	all_ready
}

load()		# OPTION...
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-163 -w put "$@"
}

rate()
{
	load -s "$TIME" -j - 2>load.log | sed -n 's/.*"throughput": *\([0-9.]*\).*/\1/p' | head -n 1
}

# Print the median of the ratios of two numbers in each line.
report()	# WHAT
{
	awk '{ print $2 / $1, $1, $2 }' | sort -n | sed -n "$(((ROUNDS + 1) / 2))p" |
		awk -v what="$1" '{ printf "%s: %.2f (%.0f over %.0f)\n", what, $1, $3, $2 }'
}

"$bin/pbftctl" genconf --keys keys --clients 100-299 --set ReadOnly=yes --set InlineMax=16384 \
	--replica "$(for i in 0 1 2 3; do echo "$i=127.0.0.1:$((port + i))"; done | paste -sd ,)" \
	>cluster.conf || exit 1

for _ in $(seq "$ROUNDS"); do
	fresh kv
	plain=$(rate)
	fresh mvcc
	echo "$plain $(rate)" >>rates
	fresh mvcc
	alone=$(rate)
	fresh mvcc
	"$bin/mvcc-bench" watchers 100 >watching &
	pids="$pids $!"
	within 60 [ -s watching ] || bail "the watchers do not start"
	echo "$alone $(rate)" >>watched
	fresh mvcc
	"$bin/mvcc-bench" latency >>idle
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-115 -w put -s 600 >/dev/null 2>&1 &
	writers=$!
	pids="$pids $writers"
	"$bin/mvcc-bench" latency >>loaded
	# They finish their operations first, which needs the cluster.
	kill "$writers"
	wait "$writers"
done
report "puts a second of 64 clients, mvcc over the plain store" <rates
report "the same with 100 clients that watch other keys, over without" <watched
report "us until the event has arrived, over those of the put, idle" <idle
report "the same beside 16 busy writers" <loaded
fresh mvcc
"$bin/mvcc-bench" churn "$KEYS" 3
"$bin/mvcc-bench" largest
echo "view changes meanwhile: $(field 0 view)"
