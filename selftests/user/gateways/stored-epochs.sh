#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Gateways that are started as their units start them, with a read-only cluster file, outlive all
# machines in that file. Other programs warn that they cannot store an epoch.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
# shellcheck disable=SC2119 # the clusters need no options
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# unit NAME: run the ExecStart of NAME.service, with app as the credentials and state as /var/lib
unit()
{
	file=$USER_TEST/scripts/packaging/systemd/$1.service
	mkdir -p "state/$(sed -n 's/^StateDirectory=//p' "$file")"
	line=$(sed -e :a -e '/\\$/{N;s/\\\n//;ba}' "$file" |
		sed -n "s|^ExecStart=@BINDIR@/||; T; s|%S|state|g; p")
	: >"log.$1"
	CREDENTIALS_DIRECTORY=app OPTIONS="-l $dir/$1.socket" sh -c "exec $line" >"log.$1" 2>&1 &
	echo $! >"pid.$1"
	pids="$pids $!"
	logs "$1" listening || bail "$1 does not start: $(tail -n 1 "log.$1")"
}

stored() { within 120 grep -qx "Epoch = $2" "state/$1/cluster.conf"; }
both_store() { stored pbft-etcd "$1" && stored pbft-redis "$1"; }
warns() { "$@" >out 2>err && [ "$(grep -c 'cluster file .* is out of date' err)" = 1 ]; }

join_all
chmod a-w app/cluster.conf
unit pbft-etcd
unit pbft-redis
{ agree rekey && agree rekey; } || bail "$(cat err)"
check "idle gateways store each new epoch" both_store 3

check "pbft-kv warns once that it cannot store the epochs" warns app put a 1
check "so does a query for the cluster's health" within 120 warns app status
check "so does pbftctl" warns pbftctl members -c app/cluster.conf -k app/client.key
check "so does a program in Python" \
	warns env PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib" python3 -c '
import pbft
pbft.Client("app/cluster.conf", key="app/client.key", timeout=120).put(b"a", b"2")'
pbft-etcd -c app/cluster.conf -k app/client.key -l "$dir/plain.socket" 2>log.plain &
echo $! >pid.plain
pids="$pids $!"
check "so does a gateway that has no place for them" logs plain 'cluster file .* is out of date'
stop plain

for old in 0 1 2 3; do
	{ ctl invite "$(machine $((old + 4)))" --replace "$(machine $old)" &&
		join_machine $((old + 4)) && votes $((old + 4)) &&
		ctl wait "$(db $old)" --released --timeout 120; } || bail "machine $old is not replaced"
	# An idle gateway asks every few seconds, so it needs one machine of its epoch for that long.
	[ $old != 3 ] || { stored pbft-etcd '[4-7]' && stored pbft-redis '[4-7]'; }
	stop $old
done
check "the gateways follow while all machines are replaced" both_store 7
stop pbft-etcd pbft-redis
agree rekey || bail "$(cat err)"
unit pbft-etcd
unit pbft-redis
check "after a restart they find the cluster by the stored epoch" both_store 8

stop pbft-etcd
ctl init -o other "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)"
cp -f other/cluster.conf other/client.key app
unit pbft-etcd
check "the file of another cluster replaces the stored one" \
	cmp other/cluster.conf state/pbft-etcd/cluster.conf
done_testing
