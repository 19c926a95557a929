#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-etcd drops canceled work, and both gateways survive ten times their limit on memory.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

redis_holds()
{
	$python "$USER_TEST/selftests/redis/overload.py" socket "$gateway" || return
	peak=$(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$gateway/status")
	diag "the peak is $peak MiB"
	[ "$peak" -lt 768 ]
}

needs_modules etcd3 h2
first_daemon=pbftd
start_cluster
start_gateway --timeout 10min
cases overload.py "$endpoint" "$gateway" "$replica_2" "$replica_3"
stop_all

mkdir redis && cd redis || exit 1
new_cluster
start_all --service redis
"$bin/pbft-redis" -c cluster.conf -k keys/client-101.key -l ./socket -t 120 2>gateway.log &
gateway=$!
pids="$pids $gateway"
within 60 grep -qs listening gateway.log || bail "pbft-redis does not listen"
check_memory "so does pbft-redis, which serves another client meanwhile" redis_holds
done_testing
