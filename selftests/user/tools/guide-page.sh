#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Run each command of Documentation/operate/guide.rst verbatim, in one shell.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libpage.sh
. "$USER_TEST/selftests/user/libpage.sh"

# Wait for all replicas to catch up, which they would while a person types.
all_follow()
{
	last=$(pbft-kv status --json | sed -n 's/.*"last_exec": \([0-9]*\).*/\1/p' | sort -n | tail -n 1)
	for id in 0 1 2 3; do pbftctl wait "./r$id" --seq "$last" || return 1; done
}

run_line()
{
	case $line in
	'pbftctl cluster'* | 'pbft-kv status') within 120 typed ;;	# retry during a view change
	'pbftctl doctor'*) typed; grep -q 'Replica 3 .* has been silent' messages ;;
	'pbft-kv get'*) typed && [ "$(cat messages)" = hello ] && within 120 all_follow ;;
	*) typed ;;
	esac
}

follow_page operate/guide.rst '700[0-3]|7013|970[0-3]' run_line
