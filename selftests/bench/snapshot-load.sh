#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Measure the throughput of 64 writers while a replica saves snapshots, relative to their throughput
# without snapshots. The store has KEYS values of 100 bytes. The result is the median of ROUNDS
# alternating measurements.
# shellcheck disable=SC2119 # no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"

ROUNDS=${ROUNDS:-5} KEYS=${KEYS:-2000000}

rate()
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 100-163 -w put --key-space "$KEYS" \
		-s 2 --warmup 0.3 -j - 2>load.log |
		sed -n 's/.*"throughput": *\([0-9.]*\).*/\1/p' | head -n 1
}

keep_saving()
{
	until [ -e enough ]; do
		rm -f backup
		"$bin/pbftctl" snapshot save ./db.1 backup >>saves 2>save.log || return
	done
}

client_ids=100-163
plain_cluster ReadOnly=yes
"$bin/bench-fill" db.0 "$(sed -n 's/^Id = //p' cluster.conf | head -n 1)" "$KEYS" || exit 1
for i in 1 2 3; do cp -r db.0 db.$i; done
start_all
rate >/dev/null
for _ in $(seq "$ROUNDS"); do
	alone=$(rate)
	rm -f enough
	keep_saving &
	saver=$!
	echo "$alone $(rate)" >>rates
	touch enough
	wait "$saver" || bail "a snapshot was not saved: $(tail -n 1 save.log)"
done
awk '{ print $2 / $1, $1, $2 }' rates | sort -n | sed -n "$(((ROUNDS + 1) / 2))p" |
	awk '{ printf "puts a second while saving, over without: %.2f (%.0f over %.0f)\n", $1, $3, $2 }'
