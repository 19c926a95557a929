#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Bytes in one replica's database are corrupted while it is down.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

# Stop replica 3, write $2 over every $1 in its database, and start it.
damage()
{
	kill "$replica3"
	within 60 gone "$replica3" || bail "replica 3 does not end"
	grep -abo "$1" db.3/data.mdb >places || bail "$1 is not in the database"
	while IFS=: read -r place _; do
		printf %s "$2" | dd of=db.3/data.mdb bs=1 seek="$place" conv=notrunc 2>/dev/null
	done <places
	start 3
	replica3=$pid
}

stored() { "$bin/pbftd" --dump-records --db db.3 | tr '\0' '\n' | grep -qx "$1"; }

# Read the damaged value as a client, and succeed once replica 3 has repaired its database. The
# replica notices the damage because its answer differs from the others'.
repaired()
{
	[ "$(kv 100 get colour)" = "$(cat expected)" ] || wrong=1
	kv 101 put other again && stored "$(cat expected)" && stored colour
}

# Only an ordered read enters the replicated state, and so makes the checkpoints differ.
new_cluster Window=16 CheckpointInterval=8 ReadOnly=no
start_all --genesis
replica3=$pid
wrong=0
echo right-colour-of-all >expected
kv 100 put colour right-colour-of-all || bail "no answer"
n=0
while [ $n -lt 20 ]; do kv 100 put other $n || bail "no answer"; n=$((n + 1)); done
caught_up
within 60 at_least 3 checkpoint 16 || bail "replica 3 has no checkpoint"

damage right-colour wrong-colour
check "a replica repairs a damaged value in its database" within 60 repaired
check "the replica logs that its database is damaged" grep -q 'database is damaged' log.3
check "the replica's status counts the damaged page" within 60 at_least 3 pages_damaged 1
check "no client has read the damaged value" [ $wrong = 0 ]
kv 100 put other last || bail "no answer"

damage colour co1our
echo right-colour-of-all >expected
check "a replica repairs a damaged key in its database" within 60 repaired
"$bin/pbftd" --dump-records --db db.3 >records
check "the repaired database no longer lists the damaged key" sh -c '! grep -qa co1our records'
kill "$replica3"
within 60 gone "$replica3" || bail "replica 3 does not end"
check "the whole database can be verified" "$bin/pbftd" --dump-head --check --db db.3
done_testing
