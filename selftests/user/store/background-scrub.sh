#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The background scrub finds and repairs a damaged value that no client reads.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

said() { within 120 grep -q "$2" "log.$1"; }
stored() { "$bin/pbftd" --dump-records --db db.3 | grep -qa "$1"; }

# checkpoints: write one other key until the replicas have passed a window of checkpoints
checkpoints()
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 101 -w put --key-space 1 \
		--warmup 0 -n 32 >bench 2>&1 || bail "no answer"
}

# damage WORD: overwrite the first letter of every copy of WORD in replica 3's database
damage()
{
	grep -abo "$1" db.3/data.mdb >places || bail "$1 is not in the database"
	while IFS=: read -r place _; do
		printf X | dd of=db.3/data.mdb bs=1 seek="$place" conv=notrunc 2>/dev/null
	done <places
}

new_cluster Window=16 CheckpointInterval=8 Heartbeat=200ms
start_all --genesis
replica3=$pid
kv 100 put precious needle-in-the-hay || bail "no answer"
checkpoints
caught_up
kill "$replica3"
within 60 gone "$replica3" || bail "replica 3 does not end"
damage needle-in-the-hay
start 3
replica3=$pid
check "after a start, the scrub finds the damage" said 3 'signs of damage in 1 of'
check "the page is repaired" said 3 'repair after the scrub done: .* 1 damaged, 1 repaired'
check "the database has the right value" stored needle-in-the-hay
check "the repair has kept the keys" [ "$(field 3 key_id)" = 0 ]
check "the scrub of another replica finds nothing" said 0 'scrub has verified the database'

# The next scrub is due in ten minutes, unless the replica has to fetch a state.
kill -STOP "$replica3"
"$bin/pbft-bench" -c cluster.conf --keys keys --clients 101 -w put --key-space 1 --warmup 0 \
	--value-size 30000 -n 400 >bench 2>&1 || bail "no answer"
kill -CONT "$replica3"
check "a state transfer is followed by a scrub" said 3 'scrub has verified the database'
done_testing
