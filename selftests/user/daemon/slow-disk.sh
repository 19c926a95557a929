#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A userspace replica keeps serving while it waits for its journal's disk.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

is_flushing() { at_least "$1" flush_waits $((before + 1)); }

# A long interval keeps the database's commits, which sync too, out of this test.
new_cluster Window=64 CheckpointInterval=32 Timeout=60s Heartbeat=30s
for r in 0 1 2 3; do
	LD_PRELOAD=$bin/lacking-host.so SLOW_DISK=hang start $r --genesis --journal j.$r --journal-size 64M
done
for r in 0 1 2 3; do within 120 grep -q 'cluster version is now' log.$r || bail "replica $r is not up"; done
# A daemon tracks which keys change from its first read on.
kv 100 put other same && kv 101 get other >out && kv 100 put key old && caught_up
before=$(field 1 flush_waits)

: >hang
kv 100 put key new &
writer=$!
check "a replica reports its status while its disk hangs" within 120 is_flushing 1
check "the replicas answer a read of another key meanwhile" [ "$(kv 101 get other)" = same ]
check "no read returns the waiting write" [ "$(kv 101 -t 2 get key 2>/dev/null)" != new ]
check "the write waits for the disks" kill -0 $writer
rm hang
wait $writer
ok $? "it completes when they answer"
check "a read then returns it" [ "$(kv 101 get key)" = new ]
done_testing
