#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The command of "pbft-kv lock" or "pbft-kv elect" has ended before the next holder begins.
# shellcheck disable=SC2317,SC2016 # called by name; for the inner shell
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without setsid
new_cluster Window=32 CheckpointInterval=16
start_all --service mvcc

# A job whose work is done by a descendant that has left the process group and ignores SIGTERM.
cat >job <<'END'
echo $PPID >"$1.supervisor"
setsid sh -c 'trap "" TERM; echo $$ >"$0.worker"; exec sleep 600' "$1" &
wait
END

# hold NAME COMMAND...: run the job under pbft-kv in a process group of its own, and set $holder
hold()
{
	name=$1
	shift
	setsid "$bin/pbft-kv" -c cluster.conf -k keys/client-102.key "$@" -- sh job "$name" 2>"$name.err" &
	holder=$!
	pids="$pids $holder"
	within 60 [ -s "$name.worker" ] || bail "the job does not begin: $(cat "$name.err")"
}

# alone NAME: succeed if the next holder of the lock finds the job's worker gone
alone()
{
	kv 100 lock "$1" -- sh -c '! grep -qs "^State:.[^Z]" "/proc/$0/status"' "$(cat "$1.worker")"
}

hold stopped lock stopped --ttl 3
kill -STOP $holder
check "the job ends in time while pbft-kv is stopped" alone stopped
kill -CONT $holder
wait $holder
[ $? = 3 ] && grep -q 'could not be renewed in time; the command is stopped' stopped.err
ok $? "pbft-kv then reports the loss of the lock"

hold group elect group me --ttl 3
kill -s STOP -- -$holder
check "an elected job ends in time while its whole process group is stopped" alone group
kill -s KILL -- -$holder

hold killed lock killed --ttl 3
kill -s KILL -- -$holder
check "the job ends when its process group is killed" alone killed

hold terminated lock terminated --ttl 600
kill $holder
check "after SIGTERM, the lock is held until the job's descendants have ended" alone terminated

hold supervisor lock supervisor --ttl 600
kill -9 "$(cat supervisor.supervisor)"
check "the job ends when its supervisor is killed" alone supervisor

printf 'trap "touch cleaned" TERM; echo $PBFT_LOCK_LEASE >lease; while :; do sleep 1 & wait; done\n' >tidy
kv 102 lock revoked --ttl 600 sh tidy 2>revoked.err &
holder=$!
within 60 [ -s lease ] || bail "the job does not begin: $(cat revoked.err)"
kv 100 lease revoke "$(cat lease)"
wait $holder
[ $? = 3 ] && [ ! -e cleaned ] && grep -q 'its lease has ended' revoked.err
ok $? "the job of a revoked lock gets no time to go on"

check_is "the options after a command's first word are its own" \
	"$(kv 100 lock words --ttl 5 echo -0 -c x --ttl 3 -- -h)" '-0 -c x --ttl 3 -- -h'
check_is "so they are for elect" "$(kv 100 elect --wait 0 words --ttl 5 me -q echo -q --json)" '-q --json'
check_is "a name may follow --" "$(kv 100 elect words -- -me echo -q)" -q

check "a command may outlast the TTL" kv 100 lock long --ttl 3 -- sleep 4
left=$(kv 100 lock left -- sh -c 'sleep 600 >/dev/null 2>&1 & echo $!')
check "a command that ends by itself may leave a process behind" kill "$left"
done_testing
