#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica that returns during a large deletion or a bulk load votes again while that goes on.
# The load saturates the machine, so run this test alone.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

keys=150000
load="pbft-bench -c app/cluster.conf -k app/client.key -w put --mvcc --sequential --warmup 0 -d 64"
launch() { run "$1" --journal-size 256M --status "status.$1"; }

# Replica 3 misses a thousand batches, and returns.
returns()
{
	stop 3 || return
	within 120 at_least 0 last_exec $(($(field 0 last_exec) + 1000)) || return
	missed=$(field 0 last_exec)
	launch 3
	ctl wait "$(db 3)" --active --voting --synced --timeout 240 &&
		ctl wait "$(db 3)" --seq "$missed" --timeout 1
}

ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" || bail "$(cat err)"
ctl join cluster/clients.bundle --dir app || bail "$(cat err)"
for n in 0 1 2 3; do
	pbftctl join "$(bundle $n)" --userspace --dir m$n >command.$n || bail "machine $n cannot join"
	launch $n
done
$load --key-space $keys -n $keys >bench 2>&1 || bail "$(tail -n 1 bench)"

began=$(field 0 last_exec)
app del --prefix '' >/dev/null || bail "the keys cannot be deleted"
check "a replica returns during a large deletion" returns
echo "# it votes after $(($(field 0 last_exec) - missed)) more batches"
check "a third of the deletion, of 32 keys a batch, is left by then" \
	[ $(($(field 0 last_exec) - began)) -lt $((keys / 48)) ]
check "it then goes on" within 240 at_least 0 last_exec $((began + keys / 32))

$load --key-space 100000000 -n 100000000 >bench 2>&1 &
writer=$!
pids="$pids $writer"
check "a replica returns during a bulk load" returns
echo "# it votes after $(($(field 0 last_exec) - missed)) more batches"
check "the load has not ended" kill $writer
done_testing
