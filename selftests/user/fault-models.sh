#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A running cluster changes to weighted votes, then to FaultModel = crash with three voters, and
# then back. The tools must report each time which faults it tolerates.
# shellcheck source=selftests/user/libmembers.sh disable=SC2317 # functions are called by name
. "${0%/*}/libmembers.sh"

prints()
{
	sentence=$1
	shift
	"$@" 2>&1 | grep -q -F -- "$sentence"
}

# edited SED: run pbftctl check on a copy of the cluster file that this sed script has edited
edited() { sed "$1" cluster.conf >odd.conf && ctl check odd.conf; }

seconds=300
: >out
new_cluster Window=32 CheckpointInterval=8 Timeout=500ms Heartbeat=200ms
check "an unknown model is refused" says "FaultModel = raft: neither crash nor byzantine" \
	edited '1a FaultModel = raft'
for weight in 0 1.5 10000001; do
	check "so is the weight $weight" says "Weight = $weight: not a whole number from 1 to" \
		edited "/^Id = 2\$/a Weight = $weight"
done
check "and a replica that needs no other" says "the weight of a quorum" edited '/^Id = 2$/a Weight = 9'
check "check names a replica that must not fail" prints "does not survive the failure of replica 2" \
	edited '/^Id = 2$/a Weight = 3'
check "genconf wants a weight for each" says "for each of 2 replicas" \
	ctl genconf --replica 0=127.0.0.1:1,1=127.0.0.1:2 --weights 1 --keys none

found
for m in 0 1 2 3; do boot $m --genesis; done
kv 100 put kept 1 || bail "the cluster does not answer"
check "weights come by a change" change weigh 0 3 weigh 1 3
check "all vote" votes 0 1 2 3
check "show says what may fail" prints "a weight of 2 of 8 may be faulty" ctl show ./db.0
# shellcheck disable=SC2046 # the words of a step
check "a heavy one cannot leave with another" says "at most 3 of 8 in weight" \
	signed last set FaultModel=crash $(new_machine 4) replace 0 4 remove 3
halt TERM 2 3
check "two heavy replicas of four are a quorum" kv 100 put heavy 2
check "status says so" within 120 prints "2 of 4 replicas take part, with a weight of 6 of 8" kv 100 -t 2 status
boot 2
boot 3
votes 2 3 || bail "the light replicas do not come back"
halt TERM 1
check "the other three are none" within 120 prints "a weight of 6 of 8 is needed" ctl show ./db.0
boot 1

check "the crash model comes by a change" change set FaultModel=crash remove 3 weigh 0 1 weigh 1 1
check "three vote" votes 0 1 2
check "show prints which faults are not tolerated" prints "1 may crash and none may be Byzantine" ctl show ./db.1
halt KILL 0
check "two of three go on" kv 100 put crash 3
check "a standby replaces the dead one" change replace 0 3
check "and votes" votes 3
boot 0
check "the way back needs four" says "from 4 to 64" signed last set FaultModel=byzantine
check "and works with them" change set FaultModel=byzantine add 3
check "nothing is lost" [ "$(kv 100 get kept)$(kv 100 get heavy)$(kv 100 get crash)" = 123 ]
done_testing
