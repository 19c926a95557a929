#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A child of a C program never acts for its parent, but a daemon succeeds it.
# shellcheck source=selftests/user/lib.sh disable=SC2317
. "${0%/*}/../lib.sh"

holds() { [ "$(timeout 300 ./holder "$1")" = holds ]; }

"${CC:-cc}" -D_GNU_SOURCE -o holder -I"$USER_TEST/userspace/include" \
	"$USER_TEST/selftests/user/clients/fork_holder.c" -L"$bin/../lib" -Wl,-rpath,"$bin/../lib" -lpbft ||
	bail "fork_holder.c does not build"
new_cluster Window=32 CheckpointInterval=16
start_all --service mvcc
for action in polls puts unlocks closes; do
	check "the parent keeps its lock, lease, watch and request if its child $action" holds $action
done
check "a program keeps them when it daemonizes" holds daemonizes
done_testing
