#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A child of a C program never acts for its parent, even if that has exited.
# shellcheck source=selftests/user/lib.sh disable=SC2317
. "${0%/*}/../lib.sh"

holds() { [ "$(timeout 300 ./holder "$1" "${2:-101}")" = holds ]; }

"${CC:-cc}" -D_GNU_SOURCE -o holder -I"$USER_TEST/userspace/include" \
	"$USER_TEST/selftests/user/clients/fork_holder.c" -L"$bin/../lib" -Wl,-rpath,"$bin/../lib" -lpbft ||
	bail "fork_holder.c does not build"
new_cluster Window=32 CheckpointInterval=16
unshared=600000
sed -i -E "s/([ =])103(\]|\$)/\1$unshared\2/" cluster.conf
mv keys/client-103.key "keys/client-$unshared.key"
start_all --service mvcc
for action in polls puts unlocks closes; do
	check "the parent keeps its lock, lease, watch and request if its child $action" holds $action
done
check "it keeps them if a callback forks, and the child unlocks" holds returns
check "a daemon inherits none of them" holds daemonizes
check "a child makes calls while its parent waits" holds delegates
check "it does so with a key that cannot be shared" holds delegates $unshared
check "with such a key it is refused if its parent holds a lock" holds refused $unshared
check "so is a Python child, and only then" env PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-$unshared.key \
	PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib" \
	timeout 300 python3 -B -W ignore "$USER_TEST/selftests/user/clients/fork_clients.py" unshared_key
done_testing
