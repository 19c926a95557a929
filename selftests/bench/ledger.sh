#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# ledger.sh: what receipts, archives and signed backups cost on four userspace replicas from init.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

now() { date +%s%N; }
ratio() { awk "BEGIN { printf \"%.2f\", $1 / $2 }"; }
entries() { cat archive/*/entries | wc -l; }
measured() { /usr/bin/time -f '%e s, %M KB' -o usage "$@" >out && cat usage; }

# rate OPTION...: print the puts a second of 64 clients
rate()
{
	pbft-bench -w put --clients 64 --key-space 100000 --warmup 0 -j rate.json "$@" >out &&
		python3 -c 'import json; print(round(json.load(open("rate.json"))["throughput"]))'
}

# The commands take turns, so that both meet the same disk.
receipts()
{
	puts=0 proofs=0
	for _ in $(seq 100); do
		began=$(now)
		pbft-kv put first 1 || bail "no answer"
		between=$(now)
		pbft-kv receipt first >proof || bail "no receipt"
		puts=$((puts + between - began)) proofs=$((proofs + $(now) - between))
	done
	echo "$(entries) entries: a receipt has $(wc -c <proof) bytes, and takes $(ratio $proofs 100000000) ms," \
		"or $(ratio $proofs $puts) times a put"
	echo "$(entries) entries: verify takes $(measured pbftctl verify archive)"
}

ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" || bail "init failed: $(cat err)"
for n in 0 1 2 3; do
	pbftctl join "$(bundle $n)" --userspace --dir m$n >command.$n && run $n --journal-size 256M
done
pbft-kv put first 1 && rate -n 1000 >/dev/null && pbft-kv log archive >out && receipts
for round in 1 2 3; do
	alone=$(rate -s 4)
	pbft-kv log archive >out
	(while [ ! -e enough ]; do pbft-kv log archive >followed && sleep 1; done) &
	beside=$(rate -s 4)
	: >enough && wait $! && rm enough
	echo "round $round: $alone puts a second alone, and $beside beside an archive: $(ratio "$beside" "$alone")"
done
pbft-kv log archive >out
missing=$((1000000 - $(entries)))
[ $missing -le 0 ] || rate -n $missing -d 16 >/dev/null
echo "an update takes $(measured pbft-kv log archive), for $(cat out)"
echo "an update without news takes $(measured pbft-kv log archive)"
receipts
echo "a backup takes $(measured pbftctl snapshot save backup), for $(($(wc -c <backup) >> 20)) MB"
