#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
#
# Check that each scenario fails when the rule that it tests is broken. A line "# breaks with:
# NAME..." names mutants from selftests/mutants. The runner is linked with each in turn, and the
# scenario must then produce a different transcript, without crashing. The unmodified core must
# pass first.
#
# usage: prove.sh [SCENARIO...]		check these scenarios, or all; prints TAP
#        prove.sh -i			print the test's inputs for scripts/once.py

cd "$(dirname "$0")/../.." || exit 1
B=${B:-build}
. selftests/tap.sh

why() {
	sed 's/^/# /' | tail -n 8
}

# prove FILE NAME: check that the output of the scenario FILE changes with the mutant NAME
prove() {
	exe=$B/prove/$2/pbft-scenario
	if ! log=$(make -s B="$B" "$exe" 2>&1); then
		ok 1 "$1 breaks with $2: the mutant cannot be built"
		echo "$log" | why
		return
	fi
	out=$(timeout 120 "$exe" "$1" 2>&1)
	rc=$?
	rm -rf "${B:?}/prove/$2"
	if [ $rc -eq 1 ] && echo "$out" | grep -q '^# happened:'; then
		ok 0 "$1 breaks with $2, $(echo "$out" | grep -m 1 '^# after: ' |
						sed 's/^# //; s/#//g')"
	else
		ok 1 "$1 breaks with $2: it ends with $rc, as if nothing were wrong"
		echo "$out" | why
	fi
}

if [ "${1-}" = -i ]; then
	find kmod/core selftests/sim selftests/scenarios selftests/mutants userspace/include \
		uapi -name '*.[ch]' -o -name '*.txt' -o -name '*.py' -o -name '*.mk'
	echo selftests/scenarios/prove.sh
	exit 0
fi
[ $# -gt 0 ] || set -- selftests/scenarios/*.txt
make -s B="$B" "$B/bin/pbft-scenario" || exit 1
without=
for file; do
	if ! out=$(timeout 120 "$B/bin/pbft-scenario" "$file" 2>&1); then
		ok 1 "$file with the core as it is"
		echo "$out" | why
		continue
	fi
	mutants=$(sed -n 's/^# breaks with: //p' "$file")
	[ -n "$mutants" ] || without="$without ${file##*/}"
	for name in $mutants; do
		prove "$file" "$name"
	done
done
[ -z "$without" ] || echo "# guards no rule of its own:$without"
done_testing
