#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Two nodes of Patroni with PostgreSQL fail over through pbft-etcd's JSON API. The PBFT primary is
# Byzantine, and replaces the name of Patroni's leader in its results. It is killed during the test.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/etcd/lib-patroni.sh
. "$USER_TEST/selftests/etcd/lib-patroni.sh"

leader() { ctl get /service/demo/leader --print-value-only; }

export FORGE=alpha:gamma
start_cluster
start_gateway --auto-compaction-retention 10s
start_node alpha 1
alpha=$pid
within 300 answers 1 'create table t as select 1 as n; select n from t' 1 ||
	bail "the first node does not start: $(tail -n 5 alpha.log)"
start_node gamma 2
check "the second Patroni node replicates the first" within 300 answers 2 'select n from t' 1
check "the first Patroni node holds the leader key" prints alpha leader

kill_primary
sql 1 'insert into t values (2)'
check "the Patroni leader still accepts writes after the view change" \
	within 120 answers 2 'select sum(n) from t' 3
check "the second Patroni node stays a standby despite forged leader names" \
	prints t sql 2 'select pg_is_in_recovery()'

postmaster=$(head -n 1 alpha/postmaster.pid)
kill -9 "$alpha"
kill -QUIT "$postmaster"
check "the second Patroni node takes over when the lease of the first expires" \
	within 300 answers 2 'select pg_is_in_recovery()' f
check "the second Patroni node holds the leader key after the failover" prints gamma leader
check "the new Patroni leader has all rows" \
	prints 6 sql 2 'insert into t values (3); select sum(n) from t'
check "the gateway has compacted the history" fails_with 'has been compacted' ctl get none --rev 2
[ "$tap_failed" -eq 0 ] || tail -n 20 alpha.log gamma.log | sed 's/^/# /'
done_testing
