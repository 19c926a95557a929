#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# FaultModel = crash with three replicas, two of them in the kernel. The history must stay
# linearizable when the first primary fails, when it returns without its state, and when another
# replica then fails.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history

make_net 3
make_conf 3 FaultModel=crash CheckpointInterval=8 Window=32
start_cluster k k u
check_is "show prints which faults are not tolerated" \
	"$(in_ns 0 pbftctl show "$NAME" | grep -c '1 may crash and none may be Byzantine')" 1
start_bench calm 100-103 -n 150
history_suite calm

crash 0
start_bench two_of_three 100-103 -n 150
history_suite two_of_three
agree_suite 1 2

kernel_setconf 0
kernel_up 0
start_daemon 0
check "a replica that restarted without its votes may vote again" wait_field 0 mute = false
crash 1
check "the recovered replica forms a majority with one other" kv_as 104 put last word
agree_suite 0 2
