#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Replicas of the first release and the current one must work together with either as primary,
# and each must keep its data when it is upgraded. The old ones are built from git's history.
# Finally the cluster gets administrators, and changes its epoch.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

release=0.1.0a
new=$bin

if ! build_release $release; then
	skip "replicas of $release and of today" "this tree has no history"
	done_testing
fi

# run I PROGRAMS [OPTION...]: start replica I with the pbftd in the directory PROGRAMS, and set
# pid_I to its pid
run()
{
	programs=$2 who=$1
	shift 2
	bin=$programs
	start "$who" --journal "j$who" --journal-mode sync "$@"
	bin=$new
	eval "pid_$who=$pid"
}

# end SIGNAL I: send the signal to replica I, and wait until it has exited
end()
{
	ending=''
	eval "ending=\$pid_$2"
	kill "-$1" "$ending"
	within 60 gone "$ending" || bail "replica $2 does not end"
}

# put NAME: store 50 records, the last one with --logged, and read that one back
put()
{
	i=0
	while [ "$i" -lt 49 ]; do
		printf '%s/%s\tvalue %s\n' "$1" "$i" "$i"
		i=$((i + 1))
	done >records
	cat records >>expected
	printf '%s/49\tvalue 49\n' "$1" >>expected
	kv 100 -q load records >load.log && kv 100 put --logged "$1/49" 'value 49' &&
		[ "$(kv 101 get "$1/49")" = 'value 49' ]
}

# together I: wait until all four replicas have executed as many batches as replica I has now
together()
{
	within 60 at_least "$1" last_exec 1 || return 1
	last=$(field "$1" last_exec)
	for i in 0 1 2 3; do within 60 at_least "$i" last_exec "$last" || return 1; done
}

same_records() { kv 102 dump | sort >now && sort expected | cmp - now; }

plain_cluster
run 0 "$old" --genesis
run 1 "$new" --genesis
run 2 "$old" --genesis
run 3 "$new" --genesis
check "two old and two new replicas serve with an old primary" put old-primary
check "all four replicas catch up under the old primary" together 3
both_noted() { "$new/pbftctl" doctor "$@" --time 1 >found && [ "$(grep -c '^note .*too old' found)" = 2 ]; }
check "doctor notes the old replicas, and finds nothing wrong" within 120 both_noted ./db.1
check "so it does as a client" within 120 both_noted -c cluster.conf -k keys/client-103.key
end KILL 0
check "after the old primary is killed, a new one serves with one old backup" put new-primary
run 0 "$old"
check "the killed old replica catches up after its restart" together 1
end KILL 1
check "after the new primary is killed, an old one serves with the remaining two" put old-again
run 1 "$new"
check "all four replicas catch up after the second view change" together 2
for r in 0 2; do
	end TERM $r
	check "the cluster serves while replica $r is stopped for its upgrade" put without-$r
	run $r "$new"
	check "replica $r catches up after its upgrade" together 3
done
check "four upgraded replicas serve" put upgraded
end TERM 3
: >out
check "the first release refuses a journal of the current release" says 'journal is of a version' \
	"$old/pbftd" --userspace -c cluster.conf \
	-k keys/replica-3.key --self 3 --db db.3 --journal j3
run 3 "$new"
check "the current release still runs with the journal that the first one refused" together 3
found
for r in 0 1 2 3; do
	end TERM $r
	run $r "$new"
	votes $r || bail "replica $r does not vote"
done
check "the upgraded cluster gets administrators and begins a new epoch" change set Window=32
check "no record is lost in the rolling upgrade" same_records
done_testing
