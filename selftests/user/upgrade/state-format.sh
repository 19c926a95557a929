#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# State format 2 is a newer way to compute the state digest. A running cluster migrates to it, and a
# new one begins with it.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

format_of()
{
	"$bin/pbftd" --dump-head --db "$1" |
		awk '/^seq/ { f = 1 } /^format/ { f = $2 } END { print f }'
}

has_format() { [ "$(format_of "db.$1")" = "$2" ]; }
has_all() { kv 100 -0 dump >dump.now && cmp dump.expected dump.now; }
write_some() { for n in $(seq 20); do kv 101 put "more/$1" "$n" || return; done; }

# stop I: shut replica I down, and wait until it has exited
stop()
{
	old=$(cat "pid.$1")
	kill "$old"
	within 60 gone "$old" || bail "replica $1 does not end"
}

restart()
{
	stop "$1"
	start "$@" --journal "j.$1" --journal-size 16M --pidfile "pid.$1"
	within 120 grep -qw ready "log.$1" || bail "replica $1 does not start"
}

plain_cluster
for r in 0 1 2 3; do start $r --genesis --journal j.$r --journal-size 16M --pidfile pid.$r; done
all_ready
seq 2000 | sed 's/.*/key-&\tvalue &/' >records
kv 100 -q load records || bail "the cluster does not answer"
check "a cluster file without StateFormat gives format 1" has_format 0 1

restart 1 --migrate
write_some 1
check "one voter does not decide the migration" has_format 1 1
"$bin/pbftctl" snapshot save ./db.0 old.snapshot >/dev/null || bail "no snapshot"

restart 2 --migrate
restart 3 --migrate
for r in 0 1 2 3; do
	check "after three have voted, replica $r has format 2" within 120 has_format $r 2
done
check "a replica logs the switch to format 2" grep -q 'switched to state format 2' log.0
check "writes continue after the migration" write_some 2
check "no record is lost in the migration" [ "$(kv 100 dump | grep -c '^key-')" = 2000 ]
kv 100 -0 dump >dump.expected
check "no digest has differed" [ -z "$(grep -l 'digest mismatch' log.?)" ]

stop 3
rm -r db.3
start 3 --journal j.3 --journal-size 16M --pidfile pid.3
check "a replica without a database fetches format 2" within 120 has_format 3 2
check "the records are unchanged after the state transfer" has_all

check "a snapshot is saved" "$bin/pbftctl" snapshot save ./db.0 new.snapshot
stop_all
for r in 0 1 2 3; do
	check "database $r is intact" "$bin/pbftd" --dump-head --check --db db.$r
done

# restores SNAPSHOT FORMAT: succeed if the snapshot can be restored into an intact database of this
# state format, with all its records
restores()
{
	sed "s/^Id = 0x.*/Id = 1\nStateFormat = $2/" cluster.conf >restored.conf
	rm -rf restored
	"$bin/pbftctl" snapshot restore "$1" -c restored.conf --db restored >/dev/null &&
		[ "$(format_of restored)" = "$2" ] &&
		"$bin/pbftd" --dump-head --check --db restored >/dev/null &&
		[ "$("$bin/pbftd" --dump-records --db restored | grep -c '^key-')" = 2000 ]
}

for format in 1 2; do
	check "a snapshot of format 1 is restored in format $format" restores old.snapshot $format
	check "a snapshot of format 2 is restored in format $format" restores new.snapshot $format
done

sed 's/^Id = 0x.*/&\nStateFormat = 3/' cluster.conf >wrong.conf
"$bin/pbftctl" check wrong.conf 2>err
check "an unknown format is refused" grep -q 'StateFormat = 3: neither 1 nor 2' err
"$bin/pbftctl" init 127.0.0.1:1 127.0.0.1:2 127.0.0.1:3 127.0.0.1:4 -o new >/dev/null
check "pbftctl init chooses format 2" grep -qx 'StateFormat = 2' new/cluster.conf
done_testing
