#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The module acknowledges a write by itself while all daemons are stopped, and reads see it.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; called by name
. "$(dirname "$0")/../lib.sh"

need pbft-bench check-history

daemons()
{
	for id in 0 1 2 3; do
		kill "-$1" "$(daemon_pid $id)"
	done
}

# Each daemon has answered a batch, and so has reported its free capacity.
promised()
{
	for id in 0 1 2 3; do
		wait_field $id last_exec -ge 1 || return 1
	done
}

make_net 4
# The module may run 128 batches ahead of its daemon, so that heartbeats do not exhaust the
# lead.
make_conf 4 ReadOnly=yes CheckpointInterval=64 Window=1024
start_cluster k k k k
check "put" kv put alpha one
check "all daemons have answered" promised
daemons STOP
check "put --logged needs no daemon" kv put --logged alpha two
daemons CONT
check_is "another client reads it" "$(kv_as 101 get alpha)" two

start_bench logged 100-103 -n 200 --logged
history_suite logged
check "no instance has stopped" running 0 1 2 3
