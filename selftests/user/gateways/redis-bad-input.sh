#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-redis and bad input: clients that send garbage, addresses that others could reach, clusters
# that do not execute commands of Redis.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

skip_without python3

# exits STATUS TEXT OPTION...: succeed if pbft-redis with these options prints TEXT and exits with
# STATUS.
exits()
{
	want=$1 text=$2
	shift 2
	"$bin/pbft-redis" -c cluster.conf -k keys/client-100.key "$@" >out 2>&1
	[ $? -eq "$want" ] && grep -q "$text" out && return
	sed 's/^/# /' out
	return 1
}

# begin CLIENT [OPTION...]: start pbft-redis on redis.sock with this client's key, and set $pid.
begin()
{
	key=keys/client-$1.key
	shift
	: >gateway.log
	"$bin/pbft-redis" -c cluster.conf -k "$key" -l ./redis.sock "$@" 2>gateway.log &
	pid=$!
	pids="$pids $pid"
	within 60 grep -q 'listening on ./redis.sock' gateway.log ||
		bail "pbft-redis does not listen: $(cat gateway.log)"
}

# ask COMMAND...: send one Redis command to redis.sock, and print the reply.
ask()
{
	python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect("redis.sock")
s.sendall(" ".join(sys.argv[1:]).encode() + b"\n")
print(s.recv(999).decode().strip())' "$@"
}

size() { sed -n 's/^VmRSS:[^0-9]*\([0-9]*\).*/\1/p' "/proc/$1/status"; }

new_cluster
check "a listen address that others can reach is refused" \
	exits 2 'only a loopback address' -l 0.0.0.0:6379
check "an invalid port is refused" exits 2 'neither ADDRESS:PORT nor' -l 127.0.0.1:http
check "a socket in a missing directory is refused" \
	exits 2 'none/redis.sock: No such file' -l none/redis.sock
check "a socket path that is too long is refused" \
	exits 2 'must be shorter than 108 bytes' -l "./$(printf %0200d 0)"
check "a replica's key is refused" exits 2 'belongs to no client' -k keys/replica-0.key
check "an extra argument is refused" exits 2 'unexpected argument: "put"' put

start_all --service redis
begin 101
check "a socket that is in use is refused" exits 2 'Address already in use' -l ./redis.sock
check "the gateway copes with misbehaving clients" \
	python3 "$USER_TEST/selftests/redis/bad_clients.py" redis.sock
check_memory "the gateway's memory is small after the misbehaving clients: $(size "$pid") KiB" \
	[ "$(size "$pid")" -lt 60000 ]

kill -9 "$pid"
within 60 gone "$pid"
begin 101
ok $? "a socket left by a killed gateway is reused"
ask SET a 0 >out
kv 101 put a 1
[ "$(ask GET a | tr -d "\r" | tail -n 1)" = 1 ]
ok $? "the gateway keeps working when pbft-kv uses the same client key"
kill "$pid"
within 60 gone "$pid"

# Stop two of the four replicas, so that more Redis clients wait than the gateway can have requests
# outstanding.
begin 102 --timeout 1
# shellcheck disable=SC2086 # ids
set -- $pids
kill -STOP "$2" "$3"
many() { timeout 60 python3 "$USER_TEST/selftests/redis/waiting_clients.py" redis.sock "$@"; }
many leave
check "without a quorum waiting clients get errors, also after others have left" many -ERR
kill -CONT "$2" "$3"
check "the gateway answers again when the quorum is back" within 60 many :

kill "$pid"
check "pbft-redis exits on a signal" within 60 gone "$pid"
[ ! -e redis.sock ]
ok $? "pbft-redis removes its socket when it exits"

stop_all
rm -rf db.* status.*
start_all
begin 102
ask GET a >out
grep -q 'not from the service redis' out
ok $? "the gateway reports a cluster with another service: $(cat out)"
done_testing
