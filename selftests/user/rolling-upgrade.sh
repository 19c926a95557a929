#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Replicas of the first release and the current one must work together with either as primary,
# and each must keep its data when it is upgraded. The old ones are built from git's history.
# Finally the cluster gets administrators, and changes its epoch.
# shellcheck source=selftests/user/libmembers.sh disable=SC2317 # functions are called by name
. "${0%/*}/libmembers.sh"

release=6bf6368
new=$bin

if ! build_first_release; then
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

new_cluster
run 0 "$old" --genesis
run 1 "$new" --genesis
run 2 "$old" --genesis
run 3 "$new" --genesis
check "two old replicas and two of today, an old primary" put old-primary
check "all four follow" together 3
both_noted() { "$new/pbftctl" doctor ./db.1 --time 1 >found && [ "$(grep -c '^note .*too old' found)" = 2 ]; }
check "doctor notes the old ones, and finds nothing wrong" within 120 both_noted
end KILL 0
check "the primary is killed: one of today leads, with one old backup" put new-primary
run 0 "$old"
check "the killed one follows again, still an old one" together 1
end KILL 1
check "the next primary is an old one, and needs each of the others" put old-again
run 1 "$new"
check "and all four follow" together 2
for r in 0 2; do
	end TERM $r
	check "replica $r is stopped for its upgrade" put without-$r
	run $r "$new"
	check "replica $r goes on as one of today" together 3
done
check "four replicas of today" put upgraded
end TERM 3
: >out
check "the first release refuses a journal of today" says 'journal is of a version' \
	"$old/pbftd" --userspace -c cluster.conf \
	-k keys/replica-3.key --self 3 --db db.3 --journal j3
run 3 "$new"
check "and has left it as it was" together 3
found
for r in 0 1 2 3; do
	end TERM $r
	run $r "$new"
	votes $r || bail "replica $r does not vote"
done
check "with administrators they go to a new epoch" change set Window=32
check "nothing is lost" same_records
done_testing
