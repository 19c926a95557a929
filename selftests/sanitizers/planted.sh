#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# planted.sh address|thread: each kind of bug that this build looks for fails a test, even in a
# background daemon that the test ignores. planted.c has the bugs.
# shellcheck source=selftests/tap.sh disable=SC2317 # functions are called by name
. "${0%/*}/../tap.sh"

here=${0%/*} sanitizer=${1:?usage: planted.sh address|thread}
out=$(mktemp) || exit 1
trap 'rm -f "$out"' EXIT

with() { PLANTED_BUG=$1 "$here/run.sh" "$sanitizer" "$here/careless.sh" >"$out" 2>&1; }

# is_found BUG PATTERN: only the report fails the test, and it names this error in the product's code
is_found()
{
	! with "$1" && grep -q '^ok 1 - the cluster serves' "$out" && grep -q "$2" "$out" &&
		grep -q '^not ok .* a sanitizer reports: .*userspace/lib/util/worker\.c' "$out"
	ok $? "the planted bug \"$1\" fails the test" || diag "$(head -n 40 "$out")"
}

with none
ok $? "the test passes without a planted bug" "$out"
if [ "$sanitizer" = thread ]; then
	is_found race 'ThreadSanitizer: data race'
else
	is_found address 'AddressSanitizer: heap-use-after-free'
	is_found undefined 'runtime error: member access within null pointer'
fi
done_testing
