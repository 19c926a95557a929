#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A Redis cluster of 0.5.0 is upgraded one replica at a time. The gateways of both releases work at
# both cluster versions, and version 7 corrects the hashes that 0.5.0 has stored with a wrong size.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

skip_without redis-cli
build_release 0.5.0 pbftctl pbft-kv pbft-redis || skip_all "this tree has no history"

# ask GATEWAY COMMAND...: send the commands on one connection, and print their replies on one line
ask()
{
	socket=$1
	shift
	printf '%s\n' "$@" | timeout 120 redis-cli -s "$socket" | grep . | paste -sd ' '
}

says() { want=$1 && shift && [ "$(ask "$@")" = "$want" ]; }

gateway()
{
	"$2/pbft-redis" -c app/cluster.conf -k app/client.key -l "./$1" -t 120 2>"log.$1" &
	pids="$pids $!"
	logs "$1" listening || bail "pbft-redis does not start: $(cat "log.$1")"
}

upgrade() { stop "$1" && sed -i "s|^[^ ]*pbftd |$bin/pbftd |" "command.$1" && run "$1" && votes "$1"; }
fill() { ask "$1" "mset $(seq -f 'fill%g 1' 3000 | paste -sd ' ')" >out; }

# works GATEWAY VERSION
works()
{
	who="the $1 gateway at version $2"
	check_is "$who: a transaction" \
		"$(ask "$1" 'watch n' multi 'set n 1' 'incr n' exec)" "OK OK QUEUED QUEUED OK 2"
	check_is "$who: a changed key aborts one" \
		"$(ask "$1" 'watch n' 'incr n' multi 'del n' exec 'getdel n')" "OK 3 OK QUEUED 3"
	check_is "$who: a time to live" "$(ask "$1" 'set t 1 ex 900' 'get t' 'pexpire t 50')" "OK 1 1"
	check "$who: it ends" within 120 says 0 "$1" 'exists t'
	fill "$1"
	check_is "$who: KEYS" "$(ask "$1" 'keys fill*' | wc -w)" 3000
}

flushes() { fill "$1" && says 'OK 0' "$1" flushall dbsize; }

PATH=$old:$PATH
join_all --service redis
within 120 has_version 6 || bail "0.5.0 does not enable its version"
gateway old "$old"
gateway new "$bin"
for i in 0 1; do upgrade $i || bail "replica $i cannot be upgraded: $(tail -n 1 log.$i)"; done
check "the new gateway at version 6: FLUSHALL" flushes new
works new 6
check_is "version 6 stores wrong sizes" \
	"$(ask old 'hset h a 1 a 2 b 3' 'hset empty a 1 a 2' 'hdel empty a' dbsize)" "3 2 1 3002"
ask new 'hgetall h' >out
check "the new gateway passes no incomplete reply on" grep -q 'wrong size' out
check "both releases have the same state" eval "! grep 'digest mismatch' log.?"

for i in 2 3; do upgrade $i || bail "replica $i cannot be upgraded: $(tail -n 1 log.$i)"; done
PATH=$bin:$PATH
within 120 has_version "$top_version" || bail "version $top_version is not enabled"
check "the hash without a field goes by itself" within 120 says 3001 old dbsize
check_is "the other is whole" "$(ask old 'hgetall h' 'hlen h')" "a 2 b 3 2"
for which in old new; do
	works $which "$top_version"
	check "the $which gateway at version $top_version: FLUSHALL" flushes $which
done
ask new 'set last 1' >out
within 120 votes 0 && stop 0
check_is "a dump has only what came after the FLUSHALL" \
	"$(pbftd --dump-records --db "$(db 0)" --service redis | tr '\0' ' ')" "last 1 "
done_testing
