#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Measure how long a replica of pbftctl init takes to save KEYS values of 100 bytes, and the throughput
# of 64 writers while it saves them again and again, relative to their throughput without snapshots.
# That ratio is the median of ROUNDS alternating measurements.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

ROUNDS=${ROUNDS:-5} KEYS=${KEYS:-2000000}

rate()
{
	pbft-bench --clients 64 -w put --key-space "$KEYS" -s 2 --warmup 0.3 -j - 2>load.log |
		sed -n 's/.*"throughput": *\([0-9.]*\).*/\1/p' | head -n 1
}

keep_saving()
{
	until [ -e enough ]; do
		rm -f backup
		pbftctl snapshot save "$(db 1)" backup >>saves 2>save.log || return
	done
}

ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" || bail "$(cat err)"
for n in 0 1 2 3; do
	pbftctl join "$(bundle $n)" --userspace --dir m$n >command.$n && run $n --journal-size 256M
done
pbft-kv put first 1 || bail "the cluster does not answer"
pbft-bench -w put --key-space "$KEYS" --ops "$KEYS" --sequential -d 64 --warmup 0 >out ||
	bail "the store was not filled"
/usr/bin/time -f 'saving takes %e s and %M KB' pbftctl snapshot save "$(db 1)" backup ||
	bail "the snapshot was not saved"
echo "it has $(($(wc -c <backup) / 1000000)) MB"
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
