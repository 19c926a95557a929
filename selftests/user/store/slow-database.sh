#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A primary whose database hangs in a commit keeps ordering and executing, and leaves checkpoints out.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

puts() { "$bin/pbft-bench" -c cluster.conf --keys keys --clients 101 -w put --warmup 0 -n "$1" >bench 2>&1; }

# Without journals, only the database is flushed.
new_cluster Window=16 CheckpointInterval=8 Timeout=60s
LD_PRELOAD=$bin/lacking-host.so SLOW_DISK=hang start 0 --genesis
for r in 1 2 3; do start $r --genesis; done
for r in 0 1 2 3; do within 120 grep -q 'cluster version is now' log.$r || bail "replica $r is not up"; done
puts 20 && caught_up

: >hang
check "ten checkpoints pass while the primary's database hangs" puts 80
check "it executes all of their batches" within 120 at_least 0 last_exec 100
check_is "it is still the primary" "$(field 1 view)" 0
rm hang
puts 20
check "it takes checkpoints again when the disk returns" within 120 at_least 0 checkpoint 112
done_testing
