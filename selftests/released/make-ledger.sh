#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# make-ledger.sh BIN: write the contents of a ledger-NAME.tar.xz to the current directory, with the
# programs in BIN.
set -eu
PATH=$1:$PATH
names='acme birch cedar delta'

at() { (cd "$1" && shift && "$@"); }

port=27700
for name in $names; do
	mkdir "$name"
	at "$name" pbftctl card "$name" 127.0.0.1:$port
	port=$((port + 1))
done
pbftctl init ./*/*.card --set Window=16 --set CheckpointInterval=8
fingerprint=$(sed -n 's/^#: Fingerprint = //p' founding.conf)
daemons=''
trap 'kill $daemons' EXIT
for name in $names; do
	at "$name" pbftctl join ../founding.conf --fingerprint "$fingerprint"
	pbftctl join "$name"/cluster/127.*.bundle --userspace --dir "$name/m"
	pbftd --userspace -c "$name/m/r.conf" -k "$name/m/r.key" --db "$name/m/r/db" \
		--journal "$name/m/r/journal" --journal-size 16M --service mvcc 2>>log &
	daemons="$daemons $!"
done
at acme pbft-kv put /acme/price 12
at birch pbft-kv put /birch/offer 11
at birch pbft-kv del /birch/offer
at acme pbftctl apply rekey -k cluster/admin.key -k ../birch/cluster/admin.key -k ../cedar/cluster/admin.key
at cedar pbft-kv receipt /acme/price >./receipt
at cedar pbft-kv log ../archive
at delta pbft-kv put /delta/unsealed 1
at delta pbft-kv log >log.expected
at delta pbftctl snapshot save ../backup
# shellcheck disable=SC2086 # one word a daemon
kill $daemons
wait
trap - EXIT
for name in $names; do pbftctl compact "$name/m/r/db"; done
rm log
