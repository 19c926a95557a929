#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# share.sh [ROUNDS]: what a flood of open clients costs registered ones. Four userspace replicas and
# four registered clients share the first processor. 64 open clients have the second. Rounds with and
# without them alternate. With SLOW=yes the service takes 20 ms for each operation of an open client.
# It measures, and judges nothing.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"

SECONDS_EACH=5
work=put service=kv
[ -z "${SLOW-}" ] || work=0/0 service=$bin/open-slow.so

ticks() { for p in $pids; do cat "/proc/$p/stat"; done | awk '{ sum += $14 + $15 } END { print sum }'; }

# Prints the operations of registered clients, and the processor time of the daemons.
measure()
{
	before=$(ticks)
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-103 -w $work -d 16 --warmup 0 \
		-s $SECONDS_EACH -j result >/dev/null || bail "registered clients are not served"
	echo "$(sed -n 's/.*"operations": *\([0-9]*\).*/\1/p' result) $(($(ticks) - before))"
}

taskset -pc 0 $$ >/dev/null
new_cluster OpenClients=yes
for i in 0 1 2 3; do start $i --genesis --service "$service"; done
all_ready
echo 'op/s alone  in a flood  ratio  ratio for each second of the daemons  open op/s'
for _ in $(seq "${1:-5}"); do
	measure >alone
	setsid -w taskset -c 1 "$bin/open-flood" cluster.conf 64 $SECONDS_EACH >served &
	measure >flooded
	wait $!
	# it waits behind what the flood has left in the queues
	"$bin/pbft-kv" -c cluster.conf -t 300 -q --open call x >/dev/null 2>&1
	paste alone flooded served | awk -v s=$SECONDS_EACH \
		'{ printf "%10d %11d %6.2f %37.2f %10d\n", $1 / s, $3 / s, $3 / $1, $3 / $4 / ($1 / $2), $5 / s }'
done
