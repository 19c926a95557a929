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
	for m in m?; do pbftctl wait "./$m" --seq "$last" || return 1; done
}

shows_versions()
{
	typed && [ "$(grep -c " $(pbftctl --version | cut -d ' ' -f 2) user$" messages)" = 4 ]
}

run_line()
{
	case $line in
	# Retry during a view change.
	'pbftctl cluster'* | 'pbft-kv status') retry 120 shows_versions ;;
	'pbftctl doctor'*) typed; grep -q 'Replica 3 .* has been silent' messages ;;
	'pbft-kv get'*) typed && [ "$(cat messages)" = hello ] && within 120 all_follow ;;
	*) typed ;;
	esac
}

follow_page operate/guide.rst '970[0-4]|710[0-4]' run_line
