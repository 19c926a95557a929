#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The Python clients with signal handlers, fork() and greenlets. SEED repeats the random choices.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without python3
export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib"
export PYTHONDONTWRITEBYTECODE=1 PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-101.key
export SEED="${SEED:-$(date +%s)}"
cases=$USER_TEST/selftests/user/clients/python_signals.py
diag "SEED=$SEED"

new_cluster Window=32 CheckpointInterval=16
start_all --service mvcc
for case in handler_calls handler_joins handlers_are_restored child_leaves_block history \
	asyncio_history asyncio_child_leaves_block; do
	check "$case" timeout 300 python3 -W ignore "$cases" $case
done
for library in gevent eventlet; do
	for case in greenlets history; do
		if /usr/bin/python3 -c "import $library" 2>/dev/null; then
			check "$case under $library" timeout 300 /usr/bin/python3 -W ignore "$cases" $case $library
		else
			skip "$case under $library" "no python3-$library"
		fi
	done
done
check "an address in place of the cluster file is explained" \
	exits 1 'is an address, but a client needs the cluster file' \
	python3 -c 'import pbft; pbft.Client("127.0.0.1:2379")'
# shellcheck disable=SC2086 # a list of pids
check exit_in_outage timeout 300 python3 "$cases" exit_in_outage threads $pids
done_testing
