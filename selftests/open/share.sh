#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# share.sh [ROUNDS]: measure how much a flood of open (unregistered) clients slows down registered
# ones. Four userspace replicas and four registered clients share the first processor, and 64 open
# clients have the second. Rounds with and without the flood alternate. With SLOW=yes the service
# takes 20 ms for each open client's operation. With BYZANTINE=yes three replicas run, and the
# fourth voter joins the flood by relaying open requests without limit. The script only measures,
# and has no pass criterion.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"

SECONDS_EACH=5
work=put service=kv
[ -z "${SLOW-}" ] || work=0/0 service=$bin/open-slow.so

ticks() { for p in $pids; do cat "/proc/$p/stat"; done | awk '{ sum += $14 + $15 } END { print sum }'; }

# Run the registered clients. Print the number of their operations, and the daemons' processor time.
measure()
{
	before=$(ticks)
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-103 -w $work -d 16 --warmup 0 \
		-s $SECONDS_EACH -j result >/dev/null || bail "registered clients are not served"
	echo "$(sed -n 's/.*"operations": *\([0-9]*\).*/\1/p' result) $(($(ticks) - before))"
}

# Start a Byzantine voter that floods the cluster with open clients' requests. It has a timeout, in
# case this script fails to stop it.
start_byzantine()
{
	setsid -w taskset -c 1 timeout 600 "$bin/open-byzantine" cluster.conf keys/replica-3.key 3 1000000000 >/dev/null &
	relay=$!
}

stop_byzantine() { kill "$relay" && wait "$relay"; }

taskset -pc 0 $$ >/dev/null
new_cluster OpenClients=yes
voters='0 1 2 3'
[ -z "${BYZANTINE-}" ] || voters='0 1 2'
for i in $voters; do start "$i" --genesis --service "$service"; done
for i in $voters; do within 120 grep -qw ready "log.$i" || bail "replica $i is not ready"; done
echo 'op/s alone  in a flood  ratio  ratio for each second of the daemons  open op/s'
for _ in $(seq "${1:-5}"); do
	measure >alone
	setsid -w taskset -c 1 "$bin/open-flood" cluster.conf 64 $SECONDS_EACH >served &
	flood=$!
	[ -z "${BYZANTINE-}" ] || start_byzantine
	measure >flooded
	[ -z "${BYZANTINE-}" ] || stop_byzantine
	wait $flood
	# Send one more open request, whose answer shows that the flood's backlog has drained.
	"$bin/pbft-kv" -c cluster.conf -t 300 -q --open call x >/dev/null 2>&1
	paste alone flooded served | awk -v s=$SECONDS_EACH \
		'{ printf "%10d %11d %6.2f %37.2f %10d\n", $1 / s, $3 / s, $3 / $1, $3 / $4 / ($1 / $2), $5 / s }'
done
