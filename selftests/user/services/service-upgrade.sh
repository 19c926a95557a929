#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A service gets a new version machine by machine, and the cluster switches at one batch.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

skip_without /usr/bin/python3

# program FILE NAME STEP: write svc/FILE.py, a counter service with this name that counts by STEP
mkdir svc
program()
{
	sed "s/b\"counter\"/b\"$2\"/; s/ + 1)\$/ + $3)/" "$USER_TEST/Documentation/examples/counter.py" \
		>"svc/$1.py"
}
program 0 counter 1
program 2 counter@2 1000
program 3 counter@3 1000000
program other other@2 1
program bad counter@x 1
v() { echo "exec:/usr/bin/python3 $dir/svc/$1.py"; }

# run MACHINE VERSION [NEXT] [OPTION]: start the machine with this version of the service, and with
# NEXT as the version to switch to
run() { boot "$1" --service "$(v "$2")" ${3:+--next-service "$(v "$3")"} --service-time 2min ${4:+"$4"}; }
restart() { halt TERM "$1" && run "$@" && logs "$1" ": ready at"; }
# adds STEP: succeed if one operation adds STEP to a new counter, which identifies the version that
# runs
names=0
adds() { names=$((names + 1)) && [ "$(kv 100 call "name-$names")" = "$1" ]; }
# refused MACHINE TEXT VERSION [NEXT]: succeed if the machine's daemon, started with these versions,
# logs TEXT and exits
refused()
{
	m=$1 text=$2
	shift 2
	run "$m" "$@"
	within 120 gone "$pid" && grep -q "$text" "log.$m"
}
doctor_has() { ctl doctor ./db.0 --time 1 | grep -q "$1"; }

new_cluster Window=16 CheckpointInterval=8 Timeout=300ms Heartbeat=200ms
found
for m in 0 1 2 3; do run $m 0 '' --genesis; done
members >/dev/null || bail "the members are not in the log"
# shellcheck disable=SC2046 # the arguments of a step
change $(new_machine 4) || bail "there is no standby"
run 4 0
check "a service without a version runs" adds 1

halt TERM 3
check "a replica that has only the new version of the service is refused" \
	refused 3 "needs version 0 .* has version 2" 2
check "a next service with another name is refused" \
	refused 3 "same name and different versions" 0 other
check "a next service whose version is not a number is refused" refused 3 "no version from 1" 0 bad
run 3 0 2
restart 2 0 2
restart 1 0 2
logs 1 "waits for replica 0"
check "the old version runs while only three of four voters have the new one" adds 1
check "doctor names the voter that lacks the new version" \
	within 120 doctor_has "from version 0 to 2 waits for replica 0"
restart 1 0
logs 2 "waits for replicas 0 and 1"
restart 0 0 2
logs 2 "waits for replica 1"
check "the old version still runs after a voter withdraws the new one" adds 1
check "no state has differed before the switch" \
	[ "$(cat log.[0-3] | grep -c 'digest mismatch')" = 0 ]

restart 1 0 2
for m in 0 2 3; do logs $m "has switched to version 2"; done
check "replicas switch versions after the same batch" \
	[ "$(sed -n 's/.*has switched//p' log.[023] | uniq | wc -l)" = 1 ]
check "the new version runs" adds 1000
check "the new version continues from the old state" [ "$(kv 100 call name-1)" = 1001 ]
check "no state has differed after the switch" \
	[ "$(cat log.[0-3] | grep -c 'digest mismatch')" = 0 ]
check "doctor reports the standby that lacks the new version" \
	within 120 doctor_has "Replica 4 has version 0"
signed replace replace 3 4 && submit_pending replace
check "the standby that lacks the new version is not ready to vote" \
	logs 4 "version 2 of the service, which this daemon lacks"
change drop
halt TERM 4
run 4 2
# Doctor names the standby in a finding, and also as long as it has no report from it.
standby_is_well() { ctl doctor ./db.0 --time 1 >found; [ $? != 1 ] && ! grep -qi 'replica 4' found; }
check "starting the standby with the advised version cures that" within 120 standby_is_well

halt KILL 3
for m in 0 1 2; do restart $m 2 3; done
check "a quorum switches without a voter that is down" logs 2 "has switched to version 3"
check "version 3 runs after the switch without a voter" adds 1000000
check "the voter that missed the switch refuses to run its old version" \
	refused 3 "needs version 3" 0 2
run 3 2 3
halt TERM 2
check "the voter that missed the switch takes part again with the new version" adds 1000000
done_testing
