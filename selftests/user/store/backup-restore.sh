#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-kv dump must print every record or fail. Its commands load and verify must run in constant
# memory, and refuse a truncated or damaged file before they store anything.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"

skip_without python3

# fails STATUS TEXT COMMAND...: succeed if the command exits with STATUS and prints TEXT on standard
# error. Its standard output goes to the file out.
fails()
{
	want=$1 text=$2
	shift 2
	"$@" >out 2>err
	[ $? = "$want" ] && grep -q -- "$text" err && return
	sed 's/^/# /' err
	return 1
}
empty_cluster() { stop_all && rm -rf db.? && start_all "$@" && kv 100 del first; }
has() { kv 100 --json dump | cmp -s - "$1"; }
in_database() { "$bin/pbftd" --dump-records --db db.0 "$@"; }

new_cluster
start_all --sync always
kv 100 del first
python3 - >records.json <<'END'
import json
records = {bytes([b]) * 2: bytes([b, 0, 10, 13]) for b in range(256)}
records[b"long" * 64] = bytes(60416)
records["\U0001f600".encode()] = "\U0001f600".encode() * 15000
records[b"empty"] = b""
for key, value in records.items():
    print(json.dumps({"key_hex": key.hex(), "value_hex": value.hex()}))
END
kv 100 load records.json >out && kv 100 --json dump >expected && [ "$(wc -l <expected)" = 259 ]
ok $? "load reads JSON, with any bytes"
kv 100 verify records.json >out && kv 100 verify expected >out
ok $? "dump --json writes the loaded records back"
check "dump -0 fails and names what it leaves out" fails 2 'key "\\x00\\x00".*NUL' kv 100 -0 dump
check "dump -0 still writes the records that contain no NUL" grep -qa empty out
kv 100 --backup dump >backup
ok $? "dump --backup succeeds"
caught_up
in_database --backup | cmp - backup
ok $? "pbftd --dump-records --backup writes the same backup as pbft-kv"
check "pbftd --dump-records without --backup fails if its output is incomplete" \
	fails 1 'incomplete' in_database

empty_cluster
size=$(wc -c <backup)
for at in 1 40 $((size / 2)) $((size - 2)); do
	head -c $at backup >short
	check "a backup cut at byte $at is refused" fails 2 truncated kv 100 load short
done
sed '$d' backup >short
check "a backup cut between two records is refused" fails 2 truncated kv 100 load - <short
check "verify refuses a backup cut between two records" fails 2 truncated kv 100 verify short
cat short backup >joined
check "a truncated backup that is followed by another backup is refused" \
	fails 2 truncated kv 100 load joined
sed 5d backup >damaged
check "a backup that lacks a record is refused" fails 2 'has 258 records' kv 100 load damaged
sed 's/"empty"/"emptz"/' backup >damaged
check "a backup with a changed byte is refused" fails 2 checksum kv 100 load damaged
printf 'a\0001\0b\00012' >short
check "the output of dump -0 is refused if cut inside a value" \
	fails 2 truncated kv 100 -0 load short
head -c -3 expected >short
check "the output of dump --json is refused if cut inside a record" \
	fails 2 truncated kv 100 load short
check "load --backup refuses an empty file" fails 2 truncated kv 100 --backup load /dev/null
check "load --backup refuses a file that is not a backup" \
	fails 2 'not a part of a backup' kv 100 --backup load expected
printf '%s\n' '{"key":"a","value":"\ud800"}' >edited
check "a JSON record with an unpaired surrogate is refused" fails 2 surrogate kv 100 load edited
printf '%s\n' '{"key":"a","value":"1","value":"2"}' >edited
check "a JSON record with a repeated field is refused" fails 2 'field twice' kv 100 load edited
check "no refused load has stored anything" has /dev/null

{ printf '\357\273\277' && sed 's/$/\r/' backup; } | kv 100 load - >out &&
	has expected
ok $? "a backup is restored from a pipe, also with a BOM and CR LF"

empty_cluster
kv 100 put "$(printf '\357\273\277key')" 1
check "dump refuses to write a line that load would misread" fails 2 'byte-order mark' kv 100 dump
kv 100 put a "$(printf '1\r')" && kv 100 dump a 2>err | kv 101 verify - >out 2>&1
ok $? "a value that ends with CR survives dump and verify"

printf 'k\t1\nj\t0\nk\t2\nk\t3\n' >table
kv 100 load table >out && kv 100 verify table | grep -q '^2 keys verified: 2 right'
ok $? "load and verify use the last value of a repeated key"
kv 100 put k 2 && printf 'k\nk\n' >acked
kv 100 --acked acked verify table | grep -q '^1 keys verified: 1 right'
ok $? "verify --acked accepts the last acknowledged value of a key"
kv 100 put k 1
check "verify --acked rejects a value older than the last acknowledged one" \
	fails 1 'differs: k' kv 100 --acked acked verify table

printf '%s\n' '{"key":"a:{","value":"\ud83d\ude00\":\\ud800"}' >edited
kv 100 load edited >out &&
	[ "$(kv 100 get 'a:{')" = "$(printf '\360\237\230\200":\\ud800')" ] && kv 100 del 'a:{'
ok $? "a JSON record with a surrogate pair, escapes and colons is loaded"

value=$(printf %060000d 0)
seq 700 | sed "s/\$/\\t$value/" >large
# shellcheck disable=SC3045 # dash and bash have ulimit -v
in_32m() { (ulimit -v 32000 && kv 100 -q "$@" >out); }
check_memory "42 MB are loaded in 32 MB of address space" in_32m load large
check_memory "42 MB are verified in 32 MB of address space" in_32m verify large

empty_cluster --service redis --sync always
"$bin/pbft-redis" -c cluster.conf -k keys/client-101.key -l ./redis.sock 2>gateway.log &
pids="$pids $!"
within 60 grep -q listening gateway.log || bail "pbft-redis does not listen"
redis()
{
	python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect("redis.sock")
s.sendall(sys.argv[1].encode() + b"\r\n")
sys.exit(s.recv(99).startswith(b"-"))' "$1" || bail "pbft-redis refuses $1"
}
{ seq 700 | sed 's/$/\t(hash)/' && printf '\0zero\t1\n'; } | kv 100 load --exact - >out 2>err
kv 100 --backup dump >backup && [ "$(wc -l <backup)" = 703 ] && caught_up &&
	in_database --backup | cmp - backup
ok $? "with the service redis, pbft-kv and pbftd write the same backup of strings"
redis 'HSET h f v' && redis 'RPUSH l x' && redis 'SET e 1 EX 9999' && redis 'SET "" 1'
caught_up
names_all()
{
	fails "$@" && grep -q '"l".*list' err && grep -q '"e".*expiry' err &&
		grep -q 'empty key' err && ! grep -q checksum out
}
check "dump names what it cannot save" names_all 2 '"h".*hash' kv 100 --backup dump
check "pbftd --dump-records names what it cannot save" names_all 1 '"h".*hash' in_database --backup
check "dump --json reports a Redis hash that it cannot save" fails 2 'Redis hash' kv 100 --json dump
check "load refuses the output of a failed dump" fails 2 'dump failed' \
	sh -c "'$bin/pbftd' --dump-records --backup --db db.0 2>/dev/null |
		'$bin/pbft-kv' -c cluster.conf -k keys/client-100.key load -"
done_testing
