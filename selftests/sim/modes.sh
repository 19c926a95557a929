#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The crash model and weighted clusters must tolerate the faults that they claim to. With more
# Byzantine replicas than that, the simulator must detect a disagreement.
#
# usage: modes.sh SIMULATOR SEEDS		prints TAP

sim=$1 seeds=$2 count=0 bad=0

# result STATUS NAME: print a TAP result, and on failure the end of the simulator's output.
result()
{
	count=$((count + 1))
	[ "$1" = 0 ] || { bad=1; echo "$out" | tail -n 60 | sed 's/^/# /'; printf 'not '; }
	echo "ok $count - $2"
}

for mode in --crash-only --weights '--crash-only --weights'; do
	# shellcheck disable=SC2086 # options
	out=$("$sim" $mode --seeds "$seeds" 2>&1)
	result $? "$mode: $(echo "$out" | tail -n 1)"
done
for mode in --crash-only --weights; do
	out=$("$sim" $mode --too-many --replicas 4 --quick --seeds 30 --tail 0 2>&1)
	echo "$out" | grep -q 'VIOLATION.* 1 agreement'
	result $? "$mode --too-many: $(echo "$out" | tail -n 1)"
done
echo "1..$count"
exit $bad
