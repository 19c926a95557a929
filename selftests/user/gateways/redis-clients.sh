#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Redis clients work unchanged: redis-cli, redis-benchmark, Python's, and one in C, with pbft-redis and
# four replicas, of which the primary is killed.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

# run I [OPTION...]: start replica I with the service redis
run()
{
	i=$1
	shift
	start "$i" --service redis --journal "journal.$i" --journal-size 16M "$@"
	echo "$pid" >"pid.$i"
}

cli() { redis-cli -s redis.sock "$@"; }
listens() { grep -q "listening on $dir/redis.sock" gateway.log; }

# same_state [CHECKPOINT]: succeed if all replicas have the same state at a checkpoint after CHECKPOINT.
# Until there is such a checkpoint, each call sends an operation.
same_state()
{
	[ "$(field 0 checkpoint)" -gt "${1:-0}" ] || kv 101 put other 1
	same_checkpoint && [ "$(field 0 checkpoint)" -gt "${1:-0}" ]
}

new_cluster
for i in 0 1 2 3; do run $i --genesis; done
kv 101 put from-kv 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
"$bin/pbft-redis" -c cluster.conf -k keys/client-100.key -l "$port" -l "$dir/redis.sock" \
	-l "localhost:$((port + 9))" 2>gateway.log &
pids="$pids $!"
within 60 listens || bail "pbft-redis does not listen: $(cat gateway.log)"

if command -v redis-cli >/dev/null; then
	[ "$(cli get from-kv)" = 1 ] && [ "$(cli incr from-kv)" = 2 ] && [ "$(kv 101 get from-kv)" = 2 ]
	ok $? "redis-cli and pbft-kv have the same records"
	printf 'set x %%d\nget x\n' >lines
	[ "$(cli <lines | tr '\n' ' ')" = 'OK %d ' ]
	ok $? "redis-cli reads commands from a file"
	[ "$(redis-cli -p "$port" ping)" = PONG ]
	ok $? "redis-cli connects by TCP"
	if ip -6 address show lo | grep -q ::1; then
		[ "$(redis-cli -h ::1 -p "$port" ping)" = PONG ]
		ok $? "a port without an address is also open at ::1"
		[ "$(redis-cli -h ::1 -p $((port + 9)) ping)" = PONG ]
		ok $? "so is one of localhost"
	else
		skip "a connection to ::1" "this machine has no IPv6"
	fi
	[ "$(cli auth old)" = OK ] && [ "$(cli auth default old)" = OK ] &&
		cli hello 3 auth default old setname me | grep -q proto
	ok $? "a client may still have a password"
	cli auth alice old | grep -q ^WRONGPASS && cli hello 3 auth alice old | grep -q ^WRONGPASS
	ok $? "but no other user than default"
else
	skip "redis-cli" "there is none: package redis-tools"
fi

if command -v redis-benchmark >/dev/null; then
	redis-benchmark -s redis.sock -q -n 2000 -c 80 -P 16 -t ping,set,get,incr,mset >out 2>&1 &&
		! grep -i error out
	ok $? "redis-benchmark runs with more connections than the gateway has request slots"
else
	skip "redis-benchmark" "there is none: package redis-tools"
fi

for python in python3 /usr/bin/python3 ''; do
	[ -z "$python" ] || "$python" -c 'import redis' 2>/dev/null && break
done
if [ "$python" ]; then
	check "Python's redis package works" \
		"$python" "$USER_TEST/selftests/redis/client.py" "$dir/redis.sock"
else
	skip "Python's redis" "there is none: package python3-redis"
fi

if echo '#include <hiredis/hiredis.h>' | ${CC:-cc} -E - >/dev/null 2>&1; then
	${CC:-cc} -o hiredis "$USER_TEST/selftests/redis/client.c" -lhiredis && ./hiredis redis.sock
	ok $? "hiredis works"
else
	skip "hiredis" "there is none: package libhiredis-dev"
fi

# ---- the primary is killed while a client increments a counter

# Print INCR commands until the file "enough" exists.
count()
{
	until [ -e enough ]; do
		echo 'INCR count'
		sleep 0.02
	done
}
counted() { [ "$(kv 101 get count 2>/dev/null || echo 0)" -ge "$1" ]; }

if command -v redis-cli >/dev/null; then
	count | cli >replies 2>&1 &
	counting=$!
	within 60 counted 5 || bail "nobody counts: $(cat replies)"
	kill -9 "$(cat pid.0)"
	within 60 counted $(($(kv 101 get count) + 20))
	ok $? "INCR commands continue after the primary is killed"
	: >enough
	wait $counting
	[ "$(cat replies)" = "$(seq "$(wc -l <replies)")" ]
	ok $? "each INCR was executed once across the view change"
	run 0
fi
check "all replicas have the same state at the end" within 120 same_state "$(field 1 checkpoint)"
done_testing
