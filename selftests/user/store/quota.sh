#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica whose writes exceed a quota returns its free pages, and exits only if that does not help.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

batches()
{
	pbft-bench -c app/cluster.conf -k app/client.key -w put --key-space 8 --warmup 0 -n "$1" \
		>bench 2>&1 || bail "no answer: $(cat bench)"
}

run_with_quota() { LD_PRELOAD="${LD_PRELOAD-} $bin/lacking-host.so" QUOTA=. run 3; }
meets() { batches 8 && grep -q "cannot $1: Disk quota exceeded; the replica restarts" log.3; }
has_ended() { batches 8 && gone "$(cat pid.3)"; }

# Machine 3 is needed for a quorum while machine 2 is stopped.
takes_part()
{
	votes 3 || return
	kill -STOP "$(cat pid.2)"
	app put needs 3
	status=$?
	kill -CONT "$(cat pid.2)"
	return "$status"
}

join_all
batches 40
{ votes 3 && stop 3 && run_with_quota && votes 3; } || bail "machine 3 does not restart"

touch quota.data.mdb
check "a commit exceeds the quota" within 120 meets commit
check "the same process goes on after a pass" takes_part

stop 3
batches 100
touch quota.fetched
run_with_quota
check "a state transfer exceeds the quota" within 120 meets "keep what it has fetched"
check "the same process finishes it after a pass" takes_part

# A pass cannot remove a directory.
mkdir quota.data.mdb
check "the replica exits if a pass does not help" within 120 has_ended
check "its last message names the quota" sh -c 'tail -n 1 log.3 | grep -q "Disk quota exceeded$"'

rmdir quota.data.mdb
batches 100
mkdir quota.fetched
run_with_quota
check "it also exits if a state transfer fails again" within 120 has_ended
check "it has tried once" [ "$(grep -c 'the replica restarts' log.3)" = 1 ]
done_testing
