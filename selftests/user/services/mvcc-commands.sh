#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The commands of pbft-kv for the service mvcc, and the example in C, while one daemon is Byzantine.
# shellcheck disable=SC2317,SC2016 # called by name; for the inner shell
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

tab=$(printf '\t')

# is TEXT ARGUMENT...: succeed if pbft-kv with these arguments succeeds and prints TEXT.
is()
{
	wanted=$1
	shift
	got=$(kv 100 "$@") && [ "$got" = "$wanted" ] && return
	echo "# got: $got"
	return 1
}

# fails STATUS PATTERN ARGUMENT...: succeed if pbft-kv exits with STATUS and its error output
# matches.
fails()
{
	status=$1 pattern=$2
	shift 2
	kv 100 "$@" >out 2>err
	[ $? -eq "$status" ] && grep -q -e "$pattern" err && return
	sed 's/^/# /' err
	return 1
}

# background CLIENT OUTPUT ARGUMENT...: start pbft-kv with its output in the file OUTPUT, and set
# $pid.
background()
{
	client=$1 output=$2
	shift 2
	"$bin/pbft-kv" -c cluster.conf -k "keys/client-$client.key" "$@" >"$output" 2>"$output.err" &
	pid=$!
	pids="$pids $pid"
}

# lines FILE COUNT: succeed if the file has at least COUNT lines.
lines()
{
	[ "$(wc -l <"$1")" -ge "$2" ]
}

no_leader()
{
	fails 1 'no leader' leader job >/dev/null
}

absent()
{
	kv 100 get "$1" >/dev/null 2>&1
	[ $? -eq 1 ]
}

new_cluster Window=32 CheckpointInterval=16
for i in 0 1 2; do
	start $i --genesis --service mvcc
	[ "$i" -ne 0 ] || primary=$pid
done
pbftd=byzantine-pbftd
start 3 --genesis --service mvcc
pbftd=pbftd
all_ready
background 101 all watch '' --prefix --rev 1

{ kv 100 put a 1 && kv 100 put a 2 && kv 100 put b "two${tab}words"; } || bail "put fails"
check "revision counts the writes" is 4 revision
check "get reads an earlier revision" is 1 get a --rev 2
check "range prints revisions, and escapes values" \
	is "3${tab}a${tab}2
4${tab}b${tab}two\\twords" range a c
check "range --json prints all fields" \
	is '{"key":"a","mod_revision":3,"value":"2","create_revision":2,"version":2}' range --json a
check "a revision in the future is an error" fails 1 future get a --rev 99
check "an option of another command is refused" fails 2 '--ttl does not go with get' get a --ttl 3
check "a value may look like an option" kv 100 put c --prefix

printf 'if mod(a) = 3\nthen put a "x y"\nthen del b\nelse get a\n' >txn
check "a transaction succeeds" is SUCCESS txn txn
kv 100 txn <./txn >out
[ $? -eq 1 ] && [ "$(cat out)" = "FAILURE
6${tab}a${tab}x y" ]
ok $? "a repeated transaction takes its else branch"
printf '\357\273\277value("a") = "x y"\r\n\r\nget "a"\r\n\r\nput z 1\r\n' >txn
check "txn accepts the format of etcdctl, with a BOM and CRLF" is "SUCCESS
6${tab}a${tab}x y" txn txn
printf 'if mod(a) = 3\nthen put a x y\n' >txn
check "txn reports a syntax error with its line" fails 2 'txn, line 2: .*double quotes' txn txn

head -c 1572864 /dev/urandom >large
kv 100 put large --file large && kv 100 get -0 large | cmp - large
ok $? "a file of 1.5 MiB is stored and read"
echo >>large
check "a file above 1.5 MiB is refused, and the error names the limit" \
	fails 2 '1.5 MiB' put --file large large
check "cas reports a conflict with a large value" fails 1 'conflict: the value is' cas large x y
long=$(printf %0300d 0)
kv 100 cas "$long" - 1 && kv 100 cas "$long" 1 2 && is 2 get "$long" && kv 100 del "$long"
ok $? "cas, get and del accept a key of 300 bytes"
printf '%04095d\303\251\n' 0 >text
kv 100 put text --file text && kv 100 range text | grep -q "0$(printf '\303\251')\\\\n\$" &&
	kv 100 del text
ok $? "range prints a long text without splitting a UTF-8 character"
check "a reversed range is refused" fails 2 'ends before it begins' watch z a
check "list shows the key of a large value" is "a
c
large" list
kv 100 --backup dump large >backup && [ "$(wc -c <backup)" -gt 3145728 ]
ok $? "a backup has the large value"
kv 100 del large

lease=$(kv 100 lease grant 600) && kv 100 put --lease "$lease" leased 1
check "a lease is listed" is "$lease" lease list
kv 100 lease show "$lease" >out && grep -q 'of 600 s remain' out && grep -qx "${tab}leased" out
ok $? "lease show prints the remaining time and the keys"
check "dump reports that a key loses its lease" fails 2 'key "leased" loses its lease' dump
kv 100 lease renew "$lease" && kv 100 lease revoke "$lease" && absent leased
ok $? "revoking a lease deletes its keys"
check "a revoked lease cannot be renewed" fails 1 'does not exist' lease renew "$lease"

check "lock returns the command's status" fails 7 token lock job -- \
	sh -c 'echo "token $PBFT_LOCK_TOKEN" >&2; exit 7'
check "--wait 0 takes a free lock" kv 100 lock free --wait 0 -- true
first=$(sed -n 's/^token //p' err)
background 102 holder elect job me --ttl 2
holder=$pid
within 60 lines holder 1 && [ "$(cat holder)" -gt "$first" ]
ok $? "the next holder of a lock has a larger fencing token"
check "leader prints the value of the elected candidate" is me leader job
check "a contender gives up after --wait" fails 1 'not become free' lock job --wait 200ms -- true
check "a contender gives up at once with --wait 0" \
	fails 1 'not become free' lock job --wait 0 -- true
kill -9 $holder
check "the lock of a killed holder expires, with only the daemons running" \
	within 120 no_leader
[ -z "$(kv 100 lease list)" ]
ok $? "no lease is left after the killed holder's lock has expired"

# ended PID: succeed if the process has exited, even if it is still a zombie.
ended()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

background 102 job lock job --ttl 600 -- sh -c \
	'echo $PBFT_LOCK_LEASE; (trap "" TERM; setsid sleep 600 & echo $!); exec sleep 600'
holder=$pid
within 60 lines job 2 && kv 100 lease revoke "$(head -n 1 job)"
wait $holder
[ $? -eq 3 ] && grep -q 'lock is lost.*command is stopped' job.err
ok $? "a command is stopped when its lock is lost"
check "a detached descendant that ignores SIGTERM is stopped when the lock is lost" \
	ended "$(tail -n 1 job)"
background 102 orphan lock orphan -- sh -c 'sleep 600 & echo $!; wait'
within 60 lines orphan 1 && kill -9 "$pid"
check "descendants end when pbft-kv is killed" within 60 ended "$(cat orphan)"

check "the example in C builds" "${CC:-cc}" -o watch -I"$USER_TEST/userspace/include" \
	"$USER_TEST/Documentation/examples/watch.c" -L"$bin/../lib" -Wl,-rpath,"$bin/../lib" -lpbft
./watch cluster.conf keys/client-103.key >example &
pids="$pids $!"
within 60 lines example 2 && kv 100 put config/stop '' && within 60 lines example 3 &&
	[ "$(cut -d ' ' -f 3 example | xargs)" = "config/host config/port config/stop" ]
ok $? "the example in C sees its transaction, then a later write"

# Restart the primary at once, because the Byzantine daemon is already the one tolerated fault.
kill -9 "$primary"
within 60 gone "$primary"
start 0 --service mvcc
kv 100 put last 1
last=$(kv 100 revision)
within 120 grep -q "^$last${tab}put${tab}last${tab}1" all &&
	[ "$(cut -f 1 all | uniq | xargs)" = "$(seq 2 "$last" | xargs)" ]
ok $? "a watch has seen every revision in order, through a restart of the primary"
# The first watch goes on, and may yet see the lease of a killed program expire.
cp all so-far
kv 100 watch '' --prefix --rev 2 --count "$(wc -l <so-far)" | cmp - so-far
ok $? "a new watch from the first revision gets the same events"
kv 100 compact "$last"
check "a watch from a compacted revision reports the revision to resume at" \
	fails 1 "resumes at revision $last" watch a --rev 2

# These keys exceed a pipe, so the listing is still going on when they are deleted.
seq -f "listed/%0240g$tab" 1500 | kv 100 load - >out
listed=$(kv 100 list listed/ | { read -r _ && kv 101 del --prefix listed/ && wc -l; })
check_is "list shows one revision" "$listed" 1499

stop_all
rm -rf db.*
start_all --service kv
check "watch reports that the cluster does not run the service mvcc" \
	fails 3 'does not run the service mvcc' watch a
check "the service kv keeps its own limit on the size of a value" \
	fails 2 'a value at most 60416' put --file large large
done_testing
