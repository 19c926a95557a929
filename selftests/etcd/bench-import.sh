#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# bench-import.sh [MEGABYTES [VALUE_BYTES]]: compare the import of a snapshot of etcd with the restore
# of our own snapshot of the same data. The default is 1000 MB in values of 2000 bytes.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

measure()
{
	sync
	PYTHONPATH=$USER_TEST/selftests/bench python3 -c 'import snapshot, sys; snapshot.measure(*sys.argv[1:])' \
		"$1" "$bin/pbftctl" snapshot restore "$2" --unconfirmed -c "$3" --db db || exit 1
}

size=${2:-2000}
value=$(head -c "$size" /dev/urandom | base64 -w 0 | head -c "$size") each=$((1000000 / size))
start_etcd --quota-backend-bytes 8000000000 --max-txn-ops $each
for n in $(seq "${1:-1000}"); do
	{ echo && seq -f "put /registry/pods/%g/$n $value" $each && echo && echo; } |
		etcdctl --endpoints "$etcd" --command-timeout 120s txn >out || bail "$(cat out)"
done
etcdctl --endpoints "$etcd" snapshot save etcd.db >out 2>&1 || bail "$(cat out)"
stop_all
rm -r etcd.data
new_cluster && mv cluster.conf first.conf && rm -r keys && new_cluster
diag "etcd's snapshot has $(($(wc -c <etcd.db) / 1000000)) MB"
for round in 1 2 3; do
	measure "import" etcd.db first.conf
	[ $round != 1 ] || "$bin/pbftctl" snapshot save ./db own --stopped >out || bail "no snapshot"
	rm -r db
	measure "restore" own cluster.conf
	rm -r db
done
