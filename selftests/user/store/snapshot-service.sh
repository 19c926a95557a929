#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The state of an external service survives the loss of two disks, with its name and version.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

skip_without /usr/bin/python3

ctl() { "$bin/pbftctl" "$@" >out 2>err; }
# run MACHINE VERSION: start a new replica with this version of the counter service
run() { start "$1" --genesis --service "exec:/usr/bin/python3 $dir/svc/$2.py" --service-time 2min; }

mkdir svc
for version in 2 3; do
	sed "s/b\"counter\"/b\"counter@$version\"/" "$USER_TEST/Documentation/examples/counter.py" \
		>svc/$version.py
done
new_cluster
for i in 0 1 2 3; do run $i 2; done
for i in 1 2 3; do kv 100 call visits >/dev/null || bail "the cluster does not answer"; done
caught_up
stop_all
ctl snapshot save ./db.0 backup --stopped
check "the snapshot names the service" grep -qx 'service  counter' out

rm -r db.?
sed -i '/^\[Cluster\]/a Epoch = 2' cluster.conf
for i in 0 1 2 3; do ctl snapshot restore backup --unconfirmed -c cluster.conf --db db.$i || bail "$(cat err)"; done
start 3 --genesis
check "another service refuses the restored database" \
	within 120 grep -q 'belongs to the service counter' log.3
within 120 gone "$pid"
for i in 0 1 2; do run $i 2; done
run 3 3
check "the counter continues from the restored state" [ "$(kv 100 call visits)" = 4 ]
check "another version of the service refuses the restored state" \
	within 120 grep -q 'needs version 2' log.3
done_testing
