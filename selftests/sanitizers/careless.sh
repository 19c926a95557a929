#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The test that planted.sh runs. Replica 3 has the planted bug, and nothing looks for errors in its
# log or its exit status. The other three suffice, so this test passes by itself.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../user/lib.sh"

# Writes lead to checkpoints, which a worker commits.
past_the_bug() { gone "$pid" || { kv 100 put a b && grep -q 'past the planted bug' log.3; }; }

new_cluster
for i in 0 1 2; do start $i --genesis; done
pbftd=planted-pbftd start 3 --genesis
within 600 past_the_bug || bail "replica 3 has started no worker"
check "the cluster serves" kv 100 put last 1
done_testing
