#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The example services, on a cluster that loses a service process and a replica.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/services.sh
. "$USER_TEST/selftests/user/services.sh"

# run I [OPTION...]: start replica I with the example service $service
run()
{
	i=$1
	shift
	start "$i" --service "exec:$USER_TEST/Documentation/examples/$service.py" --journal "$service.$i" \
		--journal-size 16M --service-time 2min "$@"
	echo "$pid" >"pid.$i"
}

# pid_of I: print the process id of replica I
pid_of() { cat "pid.$1"; }

# end I: shut the replica down in an orderly way
end()
{
	kill "$(pid_of "$1")"
	within 60 gone "$(pid_of "$1")" || bail "replica $1 does not end"
}

# refused OPTION...: replica 1 must fail to start, with its error in the file out
refused()
{
	! "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-1.key --db db.1 "$@" 2>out
}

lines() { wc -l <"$USER_TEST/Documentation/examples/$1"; }
check "the counter has at most 25 lines" [ "$(lines counter.py)" -le 25 ]
for example in counter.c ledger.c lock.py put-get.c; do
	check "$example has fewer than 60 lines" [ "$(lines $example)" -lt 60 ]
done

new_cluster
service=counter
for i in 0 1 2 3; do run $i --genesis; done
[ "$(call visits)" = 1 ] || bail "no answer: $(tail -n 1 err log.0)"
[ "$(call visits)" = 2 ] && [ "$(call others)" = 1 ]
ok $? "the counter service counts each name separately"
long=$(printf %0300d 0)
! call "$long" && grep -q 'refused: a key has 1 to 256 bytes' err
ok $? "a name that is too long is refused"

caught_up
kill -9 "$(pgrep -P "$(pid_of 3)")"
[ "$(call visits)" = 3 ]
ok $? "the cluster keeps counting after one replica's service process is killed"
check "the replica whose service process was killed exits" within 60 gone "$(pid_of 3)"
check "the replica logs the killed service and the unanswered operation" \
	grep -q 'the service counter was ended by a signal: Killed; it had not answered operation 1 of batch .*"evidence".*--service-memory from 1024 MB' log.3
run 3
n=3
while [ $n -lt 20 ]; do
	n=$((n + 1))
	[ "$(call visits)" = $n ] || bail "wrong count: $(cat err)"
done
check "all replicas have the same state after the replica restarts" within 120 same_state 16
kill -9 "$(pid_of 0)"
[ "$(call visits)" = 21 ]
ok $? "no count is lost when the primary is killed"
run 0
check "all replicas have the same state after the former primary restarts" \
	within 120 same_state "$(field 1 checkpoint)"
[ "$(call visits)" = 22 ]
ok $? "no operation was counted twice across the restarts"

stop_all
refused && grep -q 'belongs to the service counter, not to kv' out
ok $? "the service kv refuses the counter's database"
refused --service "exec:$USER_TEST/Documentation/examples/lock.py" && grep -q 'to the service counter, not to lock' out
ok $? "the service lock refuses the counter's database"
refused --service exec:./none && grep -q 'the service ./none cannot be started: No such file' out
ok $? "pbftd reports a service program that does not exist"
for i in 0 1 2; do run $i; done
[ "$(call visits)" = 23 ]
ok $? "the cluster continues when restarted with the right service"
end 1
sed 's/+ 1)/+ 2)/' "$USER_TEST/Documentation/examples/counter.py" >wrong.py
chmod +x wrong.py
run 3
start 1 --journal counter.1 --service exec:./wrong.py
counted() { call visits >out && grep -q 'state at batch [0-9]* differs from that of the other replicas' log.1; }
check "a replica that counts differently detects it" within 120 counted
check "the diverged replica notes which key differs" within 60 grep -qE \
	'after batch [0-9]+, key "(visits|other)" is "[0-9]+" on this replica and "[0-9]+" on the others' db.1/evidence
check "the diverged replica logs which operation caused the difference" within 60 grep -qE \
	'operation 1 of batch [0-9]+, client 100: the result or the writes differ from those on the other replicas; the operation is in db.1/evidence' log.1
check "the diverged replica reaches the state of the others" \
	within 120 same_state "$(field 0 checkpoint)"

end 3
rm -rf db.3 counter.3
start 3
check "a replica with another service logs the mismatch" within 120 \
	grep -q 'the other replicas have the service counter, and this one kv' log.3
check "a replica with another service exits" within 60 gone "$pid"
stop_all

# start_mine [OPTION...]: start four replicas with the service ./mine.py
start_mine()
{
	for i in 0 1 2 3; do
		start $i --service exec:./mine.py --service-time 2min --journal "mine.$i" \
			--journal-size 16M "$@"
	done
}
# gone_from N: succeed if at least N replicas have exited. A lagging replica may never reach the
# operation that crashes the service, because the others are gone.
gone_from()
{
	n=0
	for p in $pids; do
		if gone "$p"; then n=$((n + 1)); fi
	done
	[ "$n" -ge "$1" ]
}

rm -rf db.* status.*
sed 's/^    while at < len(batch):/&\n        assert b"bomb" not in batch/' "$USER_TEST/Documentation/examples/counter.py" >mine.py
chmod +x mine.py
start_mine --genesis
[ "$(call visits)" = 1 ] || bail "no answer: $(tail -n 1 err log.0)"
caught_up
seconds=120 kv 101 call bomb >late 2>&1 &
check "an operation that crashes the service stops the replicas that execute it" \
	within 120 gone_from 2
within 5 gone_from 4 || stop_all
cp "$USER_TEST/Documentation/examples/counter.py" mine.py
pids=''
start_mine
[ "$(call visits)" = 2 ]
ok $? "the cluster continues with the repaired service"
check "the repaired service executes the operation that crashed it" within 120 grep -qx 1 late
stop_all

rm -rf db.* status.*
service=lock
for i in 0 1 2 3; do run $i --genesis --tentative; done
[ "$(call 'lock door 1000')" = 1 ] || bail "no answer: $(tail -n 1 err log.0)"
! kv 101 call 'lock door 1000' 2>err && grep -q 'refused: client 100 has it' err
ok $? "a lock has only one holder"
[ "$(call 'unlock door 1')" = 1 ] && [ "$(kv 101 call 'lock door 1')" = 2 ]
ok $? "the next holder of a lock has a higher token"
ended() { [ "$(call 'lock door 1000')" = 3 ]; }
check "a lock is lost when its time expires" within 120 ended
! kv 101 call 'unlock door 2' 2>err && grep -q 'it is not yours' err
ok $? "the former holder cannot release an expired lock"
printf '%s\n' 'call visits' 'call visits' |
	PBFT_BIN=$bin TMPDIR=$dir SERVICE=$USER_TEST/Documentation/examples/counter.py "$USER_TEST/scripts/try" >out 2>err &&
	[ "$(cat out)" = "$(printf '1\n2')" ]
ok $? "make try runs a custom service"
check "the lock service refuses an unknown operation" \
	sh -c '! "$@" 2>err' sh "$bin/pbft-kv" -c cluster.conf -i 100 \
	-k keys/client-100.key call 'break door'
done_testing
