#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The unit tests of damaged databases and Byzantine peers, on databases of state format 2.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

passes()
{
	TEST_STATE_FORMAT_2=1 "$bin/$1" >out 2>&1 && return
	grep -v '^ok' out | sed 's/^/# /'
	return 1
}

for unit in unit-recovery unit-recovery-schedule unit-scrub unit-xfer-damage unit-xfer-peers; do
	check "$unit with state format 2" passes $unit
done
done_testing
