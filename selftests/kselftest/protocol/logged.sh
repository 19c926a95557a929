#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With put --logged, the module acknowledges a write as soon as it is committed, even while all
# daemons are stopped. Later reads must see the write.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; called by name
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history

daemons()
{
	for id in 0 1 2 3; do
		kill "-$1" "$(daemon_pid $id)"
	done
}

# Wait until each daemon has executed a batch. With its answer it promises the module space for the
# next batches, and the module sends LOGGED replies only for those.
promised()
{
	for id in 0 1 2 3; do
		wait_field $id last_exec -ge 1 || return 1
	done
}

make_net 4
# The module acknowledges at most Window / 8 batches that its daemon has not executed. Use a large
# Window, so that heartbeats do not use up that allowance while the daemons are stopped.
make_conf 4 ReadOnly=yes CheckpointInterval=64 Window=1024
start_cluster k k k k
check "a value is stored" kv put alpha one
check "all daemons have executed a batch" promised
daemons STOP
check "put --logged completes while all daemons are paused" kv put --logged alpha two
daemons CONT
check_is "another client reads the value that was put with --logged" "$(kv_as 101 get alpha)" two

start_bench logged 100-103 -n 200 --logged
history_suite logged
check "no instance has stopped" running 0 1 2 3
