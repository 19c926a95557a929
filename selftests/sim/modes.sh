#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The crash model and weighted clusters must tolerate the faults that they claim to. With more
# Byzantine replicas than that, the simulator must detect a disagreement.
#
# usage: modes.sh SIMULATOR SEEDS		prints TAP

# shellcheck source=selftests/tap.sh
. "${0%/*}/../tap.sh"
sim=$1 seeds=$2
out=$(mktemp) || exit 1
trap 'rm -f "$out"' EXIT

for mode in --crash-only --weights '--crash-only --weights'; do
	# shellcheck disable=SC2086 # options
	"$sim" $mode --seeds "$seeds" >"$out" 2>&1
	ok $? "$mode: $(tail -n 1 "$out")" "$out"
done
for mode in --crash-only --weights; do
	"$sim" $mode --too-many --replicas 4 --quick --seeds 30 --tail 0 >"$out" 2>&1
	grep -q 'VIOLATION.* 1 agreement' "$out"
	ok $? "$mode --too-many: $(tail -n 1 "$out")" "$out"
done
done_testing
