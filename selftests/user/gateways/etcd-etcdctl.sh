#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# etcdctl works unchanged through pbft-etcd, while the primary forges results and is then killed.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

# background OUTPUT ARGUMENT...: start etcdctl with its output in the file OUTPUT, and set $pid.
background()
{
	output=$1
	shift
	etcdctl --endpoints "$endpoint" --dial-timeout 120s "$@" >"$output" 2>&1 &
	pid=$!
	pids="$pids $pid"
}

txn() { printf '%s\n\n%s\n\n%s\n\n' "$@" | ctl txn; }
absent() { [ -z "$(ctl get "$1")" ]; }
contenders() { [ "$(ctl get --prefix --keys-only "$1" | grep -c .)" -eq "$2" ]; }

skip_without etcdctl
start_cluster
start_gateway
background events watch --prefix a --rev 1 --prev-kv

check "put stores a key" prints OK ctl put a1 one
check "put returns the previous value" prints 'OK a1 one' ctl put a1 uno --prev-kv
ctl put a2 two >/dev/null
check "get returns a prefix in descending order" \
	prints 'a2 two a1 uno' ctl get --prefix a --order DESCEND
check "get reads an earlier revision" prints 'a1 one' ctl get a1 --rev 2
check "a txn whose comparison holds runs its success branch" \
	prints 'SUCCESS OK' txn 'value("a2") = "two"' 'put b yes' 'put b no'
check "a txn whose comparison fails runs its failure branch" \
	prints 'FAILURE b yes' txn 'mod("a2") > "9"' 'del b' 'get b'
head -c 1000000 /dev/urandom | base64 -w 0 >large
ctl put large <./large >/dev/null
ctl get large --print-value-only | tr -d '\n' | cmp -s - large
ok $? "a value of 1.3 MB is stored and read"
check "a value above the size limit is refused" fails_with 'etcdserver: request is too large' \
	ctl put large <<END
$(cat large)$(head -c 300000 large)
END

background first elect job one
first=$pid
within 60 grep -qx one first
background second elect job two
within 60 contenders job 2
kill_primary
check "del works after the primary was killed" prints 2 ctl del --prefix a
check "the second candidate of an election waits" [ ! -s second ]
kill -INT $first
check "the second candidate is elected when the first resigns" within 60 grep -qx two second
check "lock runs a command" prints locked ctl lock mutex echo locked

watched() { [ "$(grep -c DELETE events)" -eq 2 ]; }
within 60 watched
check "a watch has every event once" prints \
	'PUT a1 one PUT a1 one a1 uno PUT a2 two DELETE a1 uno a1 DELETE a2 two a2' cat events

lease=$(ctl lease grant 600 | cut -d ' ' -f 2)
ctl put leased 1 --lease "$lease" >/dev/null
check "lease keep-alive renews a lease" prints "lease $lease keepalived with TTL(600)" \
	ctl lease keep-alive --once "$lease"
ctl lease timetolive --keys "$lease" | grep -q 'TTL(600s).*keys(\[leased\])'
ok $? "lease timetolive shows the TTL and the keys"
ctl lease revoke "$lease" >/dev/null
check "revoking a lease deletes its key" absent leased
check "a put with a revoked lease is refused" \
	fails_with 'requested lease not found' ctl put k v --lease "$lease"
ctl put brief 1 --lease "$(ctl lease grant 2 | cut -d ' ' -f 2)" >/dev/null 2>&1
check "a lease expires" within 60 absent brief

check "compaction succeeds" prints 'compacted revision 4' ctl compaction 4
check "a get of a compacted revision is refused" \
	fails_with 'required revision has been compacted' ctl get a1 --rev 3
check "a watch from a compacted revision is refused" \
	fails_with 'required revision has been compacted' ctl watch a1 --rev 2
ctl member list | grep -q "started, pbft-etcd-101, , http://$endpoint"
ok $? "member list shows the gateway"
ctl endpoint status | grep -q ', 3\.6\.[0-9]*, .*, true, '
ok $? "endpoint status reports version 3.6 and a leader"
check "an unsupported call fails with Unimplemented" \
	fails_with 'Unimplemented.*UserList' ctl user list
kill "$gateway"
wait "$gateway"
ok $? "the gateway exits with 0 on SIGTERM"
done_testing
