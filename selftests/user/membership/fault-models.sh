#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A running cluster changes to weighted votes, then to FaultModel = crash with three voters, and
# then back. The tools must report each time which faults it tolerates.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

prints()
{
	error_text=$1
	shift
	"$@" 2>&1 | grep -q -F -- "$error_text"
}

# edited SED: run pbftctl check on a copy of the cluster file that this sed script has edited
edited() { sed "$1" cluster.conf >odd.conf && ctl check odd.conf; }

seconds=300
: >out
new_cluster Window=32 CheckpointInterval=8 Timeout=500ms Heartbeat=200ms
check "an unknown fault model is refused" says "FaultModel = raft: neither crash nor byzantine" \
	edited '1a FaultModel = raft'
for weight in 0 1.5 10000001; do
	check "the weight $weight is refused" \
		says "Weight = $weight: not a whole number from 1 to" \
		edited "/^Id = 2\$/a Weight = $weight"
done
check "a replica whose weight alone is a quorum is refused" \
	says "the weight of a quorum" edited '/^Id = 2$/a Weight = 9'
check "check names a replica that must not fail" prints "does not survive the failure of replica 2" \
	edited '/^Id = 2$/a Weight = 3'
check "genconf requires a weight for each replica" says "for each of 2 replicas" \
	ctl genconf --replica 0=127.0.0.1:1,1=127.0.0.1:2 --weights 1 --keys none

found
for m in 0 1 2 3; do boot $m --genesis; done
kv 100 put kept 1 || bail "the cluster does not answer"
check "a membership change sets weights" change weigh 0 3 weigh 1 3
check "all four replicas vote with the new weights" votes 0 1 2 3
check "show prints the weight that may be faulty" \
	prints "a weight of 2 of 8 may be faulty" ctl show ./db.0
# shellcheck disable=SC2046 # the words of a step
check "a change that removes too much weight at once is refused" says "at most 3 of 8 in weight" \
	signed last set FaultModel=crash $(new_machine 4) replace 0 4 remove 3
halt TERM 2 3
check "two replicas of weight 3 are a quorum without the two of weight 1" kv 100 put heavy 2
check "status prints the weight of the replicas that take part" \
	within 120 prints "2 of 4 replicas take part, with a weight of 6 of 8" kv 100 -t 2 status
boot 2
boot 3
votes 2 3 || bail "the light replicas do not come back"
halt TERM 1
check "three replicas with a weight of 5 of 8 are not a quorum" \
	within 120 prints "a weight of 6 of 8 is needed" ctl show ./db.0
boot 1

check "a membership change switches to the crash model" \
	change set FaultModel=crash remove 3 weigh 0 1 weigh 1 1
check "three replicas vote in the crash model" votes 0 1 2
check "show prints which faults are not tolerated" prints "1 may crash and none may be Byzantine" ctl show ./db.1
halt KILL 0
check "two of three replicas serve a client in the crash model" kv 100 put crash 3
check "a standby replaces the crashed voter" change replace 0 3
check "the former standby votes" votes 3
boot 0
check "a return to the Byzantine model with three voters is refused" \
	says "from 4 to 64" signed last set FaultModel=byzantine
check "a return to the Byzantine model with four voters succeeds" \
	change set FaultModel=byzantine add 3
check "no value is lost across the changes of weights and fault model" \
	[ "$(kv 100 get kept)$(kv 100 get heavy)$(kv 100 get crash)" = 123 ]
done_testing
