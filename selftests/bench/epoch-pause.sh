#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Measure a client's longest wait while a voter is replaced, and while a dead primary is
# replaced. Four userspace replicas run on this machine, with journals and default settings. The
# two cases alternate, ROUNDS times each.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

# longest COMMAND...: run the command under load, and print the clients' longest wait in ns
longest()
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-101 -w put --warmup 0 -s 6 -I 1 \
		--json result >bench.log 2>&1 &
	load=$!
	sleep 1
	"$@" && wait $load && sed -n 's/.*"max": *\([0-9]*\).*/\1/p' result | head -n 1
}

new_cluster Window=256
journal_size=256M
found
for m in 0 1 2 3; do boot $m --genesis; done
change "$(new_machine 4)" || bail "no standby"
boot 4
for round in $(seq "${ROUNDS:-5}"); do
	longest change replace 3 4 >epoch || bail "no new epoch"
	votes 0 1 2 $((3 + round % 2))
	longest halt KILL 0 >view || bail "no new view"
	boot 0
	votes 0
	paste epoch view | awk '{ printf "new epoch over view change: %.2f\n", $1 / $2 }'
done
