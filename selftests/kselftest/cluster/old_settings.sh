#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster with the defaults of genconf, as the first release made them: SipHash, no encryption,
# ordered reads, state format 1, and daemons without the cluster file. It must survive a Byzantine
# primary, rotate a key, and bring back a replica that has lost its state.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need evil-replica pbft-bench check-history
diag "SEED=$SEED"
TRAITS=equivocate
make_net 4
old_conf 4 CheckpointInterval=16 Window=64 Timeout=500ms
start_cluster e k u k
check_is "the module has the old settings" "$(fields 1 mac encrypt read_only)" "siphash128 0 0"
start_bench byzantine 100-102 -n 100 -d 2
history_suite byzantine
agree_suite 1 2 3

end "$(daemon_pid 0)"
KINDS='k k u k'
check "a correct replica takes the place of the Byzantine one" start_replica 0
check "a replica rotates its keys" in_ns 1 pbftctl rotate-key "$NAME" 1
start_bench rejoining 100-102 -n 100 -d 2
history_suite rejoining
agree_suite 0 1 2 3
