#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With the setting Turn, the replicas take turns at proposing batches within one view. On kernel and
# userspace replicas the history must be linearizable, also when one replica is down.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history

# took_turns I J: succeed if replica I or J has had a turn at proposing. Two are counted together,
# because a view change may exclude any one replica from the rotation.
took_turns()
{
	[ $(($(counter "$1" turns) + $(counter "$2" turns))) -gt 0 ]
}

make_net 4
make_conf 4 Turn=1 CheckpointInterval=4 Window=32
start_cluster k u k u
check_is "show reports the setting Turn" "$(field 0 turn)" 1
start_bench calm 100-103 -n 200
history_suite calm
check "a kernel replica has had a turn as proposer" wait_until took_turns 0 2
check "a userspace replica has had a turn as proposer" wait_until took_turns 1 3

crash 2
start_bench one_less 100-103 -n 200
history_suite one_less
agree_suite 0 1 3
