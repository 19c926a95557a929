#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# etcdctl make-mirror and etcdctl check perf work against the gateway.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

old() { etcdctl --endpoints "$etcd" --dial-timeout 120s --command-timeout 120s "$@"; }
same() { ctl get --prefix '' >new && old get --prefix '' | cmp -s - new; }
performs() { ctl check perf >report 2>&1; grep -q Throughput report && ! grep -q errors report; }

skip_without etcd etcdctl
start_cluster
start_gateway --max-txn-ops 200
start_etcd
for key in /registry/a /registry/b plain "$(printf '\377')"; do
	old put "$key" "$key" >/dev/null
done
lease=$(old lease grant 3000 | cut -d ' ' -f 2)
for first in 1 101; do
	{ echo && seq -f "put /events/%g x --lease=$lease" $first $((first + 99)) && echo && echo; } |
		old txn >/dev/null || bail "etcd refuses the keys of a lease"
done
head -c 1000000 /dev/urandom | old put large >/dev/null
etcdctl --endpoints "$etcd" --dial-timeout 120s make-mirror "$endpoint" >mirror.log 2>&1 &
mirror=$!
pids="$pids $mirror"
check "make-mirror copies all keys" within 120 same
old lease revoke "$lease" >/dev/null || bail "etcd does not revoke the lease"
check "make-mirror follows a revision that deletes 200 keys" within 120 same
old put later 1 >/dev/null && old del plain >/dev/null
kill_primary
check "make-mirror follows later changes after the primary is killed" within 120 same
kill "$mirror"

# The speed verdict of `etcdctl check perf` depends on the machine's load, so only errors count.
check "etcdctl check perf runs without errors" performs
tr '\r' '\n' <report | grep -E 'PASS|FAIL|too' | sed 's/^/# /'
check "etcdctl check perf deletes its keys" same
done_testing
