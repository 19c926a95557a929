#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests weighted votes. Of five replicas one is Byzantine and one is dead. That is too many by
# count, but less than a third of the weight. Clients must be served, and the history must be
# linearizable.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need evil-replica pbft-bench check-history

shows()
{
	in_ns 1 pbftctl show "$NAME" | grep -q "$1"
}

diag "SEED=$SEED"
TRAITS=equivocate
make_net 4
make_conf 5 CheckpointInterval=16 Window=64
sed -i '/^Id = [123]$/a Weight = 2' "$CONF"
start_cluster e k k u x
check "show prints the weight that may be faulty" shows 'a weight of 2 of 8 may be faulty'
start_bench light 100-102 -n 150 -d 2
history_suite light
agree_suite 1 2 3

crash 2
check "without a replica of weight 2 there is no quorum" \
	wait_until shows 'a weight of 6 of 8 is needed'
