#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Where pbft-convert has nothing to do, or cannot be sure of the result, it says so and changes nothing.
# shellcheck source=selftests/user/lib.sh disable=SC2086 # $all has several words
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libconvert.sh
. "$USER_TEST/selftests/user/libconvert.sh"
need_stored_ports

crashed view-change
mv ../stored ../other
crashed power-cut

check "another cluster's file is refused" \
	refuses 1 'db0: the database belongs to cluster' "$bin/pbft-convert" -c ../other/cluster.conf $all
check "so is its database" refuses 1 'other/db3: the database belongs to cluster' \
	convert db0 j0 db1 j1 db2 j2 ../other/db3 j3
check "so is its journal" refuses 1 'other/j3: the journal belongs to' \
	convert db0 j0 db1 j1 db2 j2 db3 ../other/j3
check "so is another service" refuses 1 'belongs to the service mvcc' convert --service kv $all
check "so is another replica's journal" refuses 1 'db0 belongs to replica 0, but j1 to replica 1' \
	convert db0 j1 db1 j0 db2 j2 db3 j3
check "so is a journal in the place of a database" refuses 1 'j0 is not a directory' \
	convert j0 db0 db1 j1 db2 j2
check "so is a missing file" refuses 1 'j9: .*give - in its place' convert db0 j0 db1 j1 db2 j9
check "so is a pair that is given twice" refuses 1 'db1 is given twice' \
	convert db0 j0 db1 j1 ./db1 ./j1
check "so is a second pair of one replica" refuses 1 'replica 2 are given twice' \
	convert db0 j0 db2 j2 twin/db2 twin/j2
check "two replicas are not a quorum" refuses 1 'lacks the votes of replicas 2 and 3.*--rescue' \
	convert db0 j0 db1 j1
check "nor are four databases with two journals" refuses 1 'lacks the votes of replicas 1 and 2' \
	convert db0 j0 db1 - db2 - db3 j3
check "one database does not decide the state" refuses 1 'databases do not decide' \
	convert db0 j0 - j1 - j2 - j3
check "nor do two digests against two" refuses 1 'databases do not decide' \
	convert db0 j0 db1 j1 twin/db2 j2 twin/db3 j3
check_is "the message has both" \
	"$(sed -n 's/.*leads to the digest//p' "$err" | sort | uniq -c | awk '{ printf $1 }')" 22
check "two journals against two do not decide the log" refuses 1 'journals do not decide' \
	convert db0 j0 db1 j1 db2 twin/j2 db3 twin/j3
check "a journal that a replica has locked is refused" refuses 1 'j2: a replica uses this journal' \
	flock j2 "$bin/pbft-convert" -c cluster.conf $all

check "after all that the cluster converts" converts $all
check "a second run has nothing to do" refuses 0 'need no conversion' convert $all
start_crashed 2
within 120 grep -q 'running at batch' log.2 || bail "replica 2 does not start"
kill -STOP "$pid"
within 60 sh -c "! grep -L '^State:.T' /proc/$pid/task/*/status | grep -q ."
check "a running replica is refused" refuses 1 'db2: .*stop the replica first' convert $all
kill -CONT "$pid"
stop_all

for name in roles-version6 roles-version7; do
	enter_archive "$USER_TEST/selftests/released/$name.tar.xz"
	# shellcheck disable=SC2046 # two words a replica
	check "$name needs no conversion" refuses 0 'need no conversion' "$bin/pbft-convert" \
		-c m0/r.conf $(printf 'm%s/r/db m%s/r/journal ' 0 0 1 1 2 2 3 3)
done
done_testing
