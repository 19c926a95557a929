#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The stored cards and proofs of each format stay valid, and their cluster continues its ledger.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

PATH=$bin:$PATH
quiet() { "$@" >out; }
delta() { pbft-kv -c delta/cluster/cluster.conf -t 120 "$@"; }
verifies() { pbftctl verify "$1" -c founding.conf >out && grep -q "$2" out; }

ss -Hlntu | grep -q ':2770[0-3] ' && skip_all "its ports are in use, and this test has no network of its own"
for stored in "$USER_TEST"/selftests/released/ledger-*.tar.xz; do
	name=$(basename "$stored" .tar.xz)
	{ mkdir "$dir/$name" && cd "$dir/$name" && tar -xJf "$stored" --no-same-owner; } || bail "$name cannot be unpacked"
	check "$name: the cards are read" quiet pbftctl init ./*/*.card -o again.conf
	check "$name: the founding file keeps its fingerprint" quiet pbftctl check founding.conf
	check "$name: the receipt verifies" verifies receipt '^author  *acme '
	check "$name: the archive verifies" verifies archive '^values  *2 of 2'
	check "$name: the snapshot verifies" verifies backup '^signed  *in epoch 2'
	for m in */m; do
		pbftd --userspace -c "$m/r.conf" -k "$m/r.key" --db "$m/r/db" --journal "$m/r/journal" \
			--service mvcc 2>>log &
		pids="$pids $!"
	done
	check_is "$name: the log has its authors" "$(delta log)" "$(cat log.expected)"
	delta log archive >out && delta log fresh >out
	check "$name: the archive is continued" verifies archive '^values  *3 of 3'
	check "$name: the stored records yield the same entries" cmp archive/000001/entries fresh/000001/entries
	stop_all
done
done_testing
