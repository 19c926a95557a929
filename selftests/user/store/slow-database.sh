#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica whose database hangs in a commit goes on until the next checkpoint, and leaves none out.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

puts() { "$bin/pbft-bench" -c cluster.conf --keys keys --clients 101 -w put --warmup 0 -n "$1" >bench 2>&1; }
fresh() { rm -f "status.$1" && within 120 test -s "status.$1" && field "$1" "$2"; }
has_full_window() { at_least 2 last_exec $(($(field 2 h) + 16)) && fresh 0 view >/dev/null; }
answers_after() { [ "$(date +%s)" -gt "$1" ] && fresh 0 view >/dev/null; }

# Without journals, only the database is flushed.
new_cluster Window=16 CheckpointInterval=8 Timeout=60s
for r in 0 1 2 3; do LD_PRELOAD=$bin/lacking-host.so SLOW_DISK=hang.$r start $r --genesis; done
for r in 0 1 2 3; do within 120 grep -q 'cluster version is now' log.$r || bail "replica $r is not up"; done
puts 20 && caught_up

# A primary that hangs one checkpoint earlier than a quorum would be replaced.
touch hang.1
hung_at=$(fresh 1 last_exec)
within 120 at_least 0 checkpoint $((hung_at / 8 * 8)) || bail "the primary takes no checkpoint"
touch hang.0
puts 40 &
check "two databases that hang fill the window, and the primary still answers" within 120 has_full_window
# pbftctl compact asks with this file. The daemon looks for it once a second.
touch db.0/compact
asked=$(date +%s)
check "a request to return free space does not make it wait for its commit" \
	within 120 answers_after $((asked + 2))
rm hang.0
check "the requests go on when one disk returns" wait $!
check "the other replica does not pass a checkpoint that it has not taken" \
	[ "$(field 1 last_exec)" -le $((hung_at + 16)) ]
rm hang.1
check "it catches up when its disk returns" within 120 at_least 1 last_exec $((hung_at + 40))
check_is "the primary has stayed" "$(field 2 view)" 0
done_testing
