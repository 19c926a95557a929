#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# After fork() an operation has the right result or fails, with every kind of client.
# shellcheck source=selftests/user/lib.sh disable=SC2119
. "${0%/*}/../lib.sh"

skip_without python3
export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib"
export PYTHONDONTWRITEBYTECODE=1 PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-101.key

new_cluster Window=16 CheckpointInterval=8 OpenClients=yes
start_all
for scenario in siblings library_siblings daemonize child_closes outstanding busy_thread \
	asyncio_siblings asyncio_child_closes open_client; do
	check "$scenario" timeout 300 \
		python3 -W ignore "$USER_TEST/selftests/user/clients/fork_clients.py" $scenario
done
done_testing
