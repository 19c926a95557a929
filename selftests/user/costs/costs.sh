#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# No command of pbft-kv or of a gateway, and no call of the clients, costs more than its job needs.
# Each INTERFACE_rows.py has a table, and harness.py explains the rows.
# shellcheck source=selftests/user/lib.sh disable=SC2154 # the libraries' variables
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# Outside of a namespace of our own, we would count other programs' traffic.
unshare -rn true 2>/dev/null || skip_all 'there is no network namespace to capture in'
skip_without $python
# The meter must see each datagram by itself.
ip link set lo gso_max_segs 1 || bail "segmentation offload cannot be turned off"

export PYTHONPATH="$USER_TEST/userspace/python:$USER_TEST/selftests/redis"
export LD_LIBRARY_PATH="$bin/../lib" PBFT_CLUSTER=app/cluster.conf PBFT_KEY=app/client.key

"${CC:-cc}" -shared -fPIC -o calls.so -I"$USER_TEST/userspace/include" \
	"$USER_TEST/selftests/user/costs/calls.c" -L"$bin/../lib" -lpbft || bail "calls.c does not build"

# begin SERVICE: replace the cluster. Its long Timeout keeps slow reads from being ordered.
begin()
{
	stop_all
	cd "$(mktemp -d -p "$dir")" || bail "there is no directory"
	init_cluster --service "$1" --set Encrypt=no --set Timeout=10s
	for m in 0 1 2 3; do
		pbftctl join "$(bundle $m)" --userspace --dir m$m >command.$m || bail "$m cannot join"
		run $m --journal-mode async
	done
	{ votes 0 1 2 3 && within 120 has_version "$top_version"; } ||
		bail "the cluster does not start: $(cat err)"
}

# serve GATEWAY ADDRESS
serve()
{
	"$1" -c $PBFT_CLUSTER -k $PBFT_KEY -l "$2" --timeout 120 2>gateway.log &
	pids="$pids $!"
	within 120 grep -qs listening gateway.log || bail "$1 does not listen: $(cat gateway.log)"
}

rows() { table=$1 && shift && cases "../user/costs/${table}_rows.py" "$@"; }

diag "The figures are batches/ordered operations/bytes at each size."
begin mvcc
rows tool mvcc
rows python
rows c "$dir/calls.so" "$bin/../lib/libpbft.so.0"
serve pbft-etcd "127.0.0.9:$port"
rows etcd "127.0.0.9:$port"

begin kv
rows tool kv

begin redis
serve pbft-redis ./redis.sock
rows redis redis.sock

begin "exec:$USER_TEST/selftests/user/costs/publisher.py"
rows service
done_testing
