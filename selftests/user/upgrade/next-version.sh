#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Daemons of this tree beside those of the previous release. The next cluster version needs all
# voters, and no replica executes a log by other rules than those with which it has begun.
# shellcheck source=selftests/user/lib.sh disable=SC2015,SC2317 # bail ends; functions are called by name
. "${0%/*}/../lib.sh"

build_release previous pbftctl || skip_all "this tree has no history"
new=$bin before=$((top_version - 1))

# run PROGRAMS I [OPTION...]: start replica I with the daemon of this directory
run()
{
	bin=$1 n=$2
	shift 2
	start "$n" --service mvcc --journal "j.$n" --journal-size 128M "$@"
	echo $pid >"pid.$n"
	bin=$new
}

stop() { for n; do kill "$(cat "pid.$n")" && within 120 gone "$(cat "pid.$n")" || return; done; }
logs() { within 120 grep -q -e "$2" "log.$1"; }
switch() { stop "$2" && run "$1" "$2" && logs "$2" ': ready at'; }
version_of() { "$1/pbftd" --dump-head --db "db.$2" --service mvcc | sed -n 's/^version //p'; }
agrees() { kv 100 put more 1 && caught_up && ! grep 'digest mismatch' log.?; }
sums() { find db.? j.? -type f ! -name lock.mdb -exec cksum {} + | sort; }

# begin_old [KEY=VALUE...]: let the previous release begin a log that reaches no checkpoint by itself
begin_old()
{
	stop_all
	rm -rf db.? j.? keys status.?
	new_cluster Window=128 CheckpointInterval=64 BatchBytes=4096 InlineMax=1024 Heartbeat=60s "$@"
	for n in 0 1 2 3; do run "$old" $n --genesis; done
	kv 100 put first 1 || bail "the previous release does not answer: $(tail -n 1 log.0)"
}

has_version() { for n in 0 1 2 3; do logs $n "the cluster version is now $1" || return; done; }

# loses_database I: the replica begins again with an empty database, and must fetch a state.
loses_database()
{
	stop "$1" && rm -r "db.$1" && run "$new" "$1" &&
		logs "$1" 'executes nothing until it has fetched a state' &&
		within 120 at_least "$1" last_exec 64 && agrees
}

begin_old
has_version $before || bail "the previous release does not reach its version"
check "an empty replica does not execute the previous release's log" loses_database 3
stop 3
check_is "it has fetched that release's version, and that release opens its database" \
	"$(version_of "$old" 3)" $before
run "$new" 3
switch "$new" 0 && switch "$new" 1
check "the next version waits for the last voter" logs 1 'next cluster version waits for replica 2:'
check "the releases agree meanwhile" agrees
check "a replica can still return to the previous release" switch "$old" 1
switch "$new" 1 && switch "$new" 2
check "the last upgrade enables the next version" has_version "$top_version"
check "the replicas still agree" agrees
stop 0
check "the previous release then refuses a database" \
	exits 1 "has format $((top_version + 2))" "$old/pbftd" --dump-head --db db.0 --service mvcc

begin_old
has_version $before && for n in 0 1 2 3; do switch "$new" $n; done && has_version "$top_version"
ok $? "a cluster is upgraded before its first checkpoint"
check "its log is still not executed on an empty state" loses_database 2

# The other two are no quorum, so their checkpoint does not become stable without the empty replica.
begin_old
has_version $before && stop 2 3 && rm -r db.3 && run "$new" 3 && kv 100 put second 1
ok $? "an empty replica fetches a state that only two others have"

# The databases have version 0, and only the journals have the write.
begin_old
has_version $before && caught_up
for n in 0 1 2 3; do kill -9 "$(cat pid.$n)" && within 120 gone "$(cat pid.$n)"; done
sums >before
check "after a crash before the first checkpoint, the daemon asks for a conversion" \
	exits 3 'quorum.*: pbft-convert -c cluster.conf --service mvcc db.0 j.0 \[DB JOURNAL\]\.\.\.$' \
	"$new/pbftd" --userspace -c cluster.conf -k keys/replica-0.key --db db.0 --journal j.0 \
	--service mvcc --exit-final
for tool in "pbftd --dump-head --service mvcc --db" "pbftd --dump-records --service mvcc --db" \
	"pbftctl compact"; do
	# shellcheck disable=SC2086 # several words
	check "so does $tool" exits 1 'cluster version 0 to 2.*pbft-convert' "$new"/$tool ./db.0
done
check_is "no file has changed" "$(sums)" "$(cat before)"

# A restore of this release gives another state than one of the previous release.
for n in 0 1 2 3; do run "$old" $n; done
kv 100 put second 1 && stop 0 1 2 3 && "$old/pbftctl" snapshot save ./db.0 snapshot >out 2>&1 ||
	bail "no snapshot: $(cat out)"
rm -r db.? j.? status.?
sed -i 's/^Id = 0x.*/Id = 1/' cluster.conf
for n in 0 1 2 3; do
	set -- "$old/pbftctl" snapshot restore
	[ $n != 3 ] || set -- "$new/pbftctl" snapshot restore --unconfirmed
	"$@" snapshot -c cluster.conf --db db.$n >out 2>&1 ||
		bail "no restore: $(cat out)"
	run "$new" $n --genesis
done
kv 100 put third 1 && logs 3 'executes nothing until it has fetched a state' &&
	within 120 at_least 3 last_exec 64 && agrees
ok $? "a replica whose peers the previous release has restored fetches their state"
for n in 0 1 2; do check "they reach the next version: $n" logs $n "version is now $top_version"; done

begin_old StateFormat=1
stop 3 && rm -r db.3 && run "$new" 3
check "an empty replica refuses the state of a cluster that needs a conversion" \
	logs 3 "checkpoint has a cluster version below $before.*pbft-convert"

# shellcheck source=selftests/user/libjoined.sh
stop_all && . "$USER_TEST/selftests/user/libjoined.sh"

# run_with PROGRAMS I: start machine I with the daemon in this directory.
run_with() { sed -i "s|^[^ ]*pbftd|$1/pbftd|" "command.$2" && run "$2"; }
joins() { pbftctl join "$(bundle "$1")" --userspace --dir "m$1" >"command.$1" && run_with "$old" "$1"; }

init_cluster
joins 0 && logs 0 'the new cluster waits' && stop 0 && run_with "$new" 0
check "a machine that waits for its first start can be upgraded" logs 0 'the new cluster waits'
stop 0 && rm -r cluster app m0 && init_cluster
for n in 0 1 2 3; do joins $n; done
within 120 has_version $before && ctl invite "$(machine 4)" && joins 4 && logs 4 'stands by' ||
	bail "the previous release gets no standby: $(cat err)"
stop 4 && run_with "$new" 4
check "so can a standby, whose state is empty" logs 4 'stands by'
for n in 0 1 2 3; do stop $n && run_with "$new" "$n" && votes "$n"; done
check "its cluster reaches the next version" within 120 has_version "$top_version"
agree replace 3 4
check "and it becomes a voter" votes 4
done_testing
