#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Each checker of `make torture` fails when its property is violated.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

if ! unshare -rn true 2>/dev/null; then
	skip "the checkers of the torture test" "this user cannot create a network namespace"
	done_testing
fi
python3 -B "$USER_TEST/selftests/torture/test_checkers.py"
