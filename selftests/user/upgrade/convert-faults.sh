#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster that has crashed at a bad moment, or has one faulty replica, converts with all that it has
# acknowledged, and goes on.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2086 # called by name; $all has several words
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libconvert.sh
. "$USER_TEST/selftests/user/libconvert.sh"
need_stored_ports

gives_expected() { converts "$@" && [ "$digest" = "$expected" ]; }
fetches() { gives_expected $all && grep -q "^$1 lacks that state" "$out"; }
has_data() { kv 100 -0 dump | cmp dump.expected -; }
votes() { "$bin/pbftctl" wait "./db$1" --active --voting --synced --timeout 120; }
members() { "$bin/pbftctl" members -c cluster.conf -k keys/client-100.key >"$out"; }
in_epoch() { members && grep -qx "Epoch = $1" cluster.conf; }

# goes_on I...: these replicas, which are running, have the data, and each one takes part
goes_on()
{
	has_data && kv 100 put after 1 && kv 100 del after >"$out" || return
	for replica; do votes "$replica" || return; done
}

crashed power-cut
check_is "only the journals have the writes" "$(grep -la balance db?/data.mdb j? | xargs)" 'j0 j1 j2 j3'
check "a cluster converts after a power cut" converts $all
expected=$digest
start_crashed 0 1 2 3
check "its writes have the results of the old rules" goes_on 0 1 2 3
stop_all

crashed power-cut
check "three replicas give the same digest" gives_expected db0 j0 db2 j2 db3 j3
rm -r db1 j1
start_crashed 0 1 2 3
check "the emptied fourth fetches the state" goes_on 1
stop_all
"$bin/pbftd" --dump-records --db db1 >records 2>"$err"
check "its database then has the records" cmp dump.expected records

crashed power-cut
converts db1 j1 db2 j2 db3 j3 || bail "the cluster does not convert"
rm db0/data.mdb
start_crashed 0
within 120 grep -q 'records replayed' log.0 || bail "replica 0 does not start"
start_crashed 1 2 3
check "a fourth that keeps its old journal fetches the state too" goes_on 0
stop_all
"$bin/pbftd" --dump-records --db db0 >records 2>"$err"
check "it has not executed that journal by the new rules" cmp dump.expected records

crashed power-cut
check "a rescue of two replicas changes nothing, and misses nothing" \
	refuses 0 'No acknowledged write is missing' convert --rescue ../snapshot db1 j1 db3 j3
sed 's/^Id = 0x.*/Id = 0x1\nEncrypt = no/' cluster.conf >new.conf
"$bin/pbftctl" snapshot restore ../snapshot --unconfirmed -c new.conf --db new >"$out" &&
	"$bin/pbftd" --dump-records --db new >records 2>"$err"
check "its snapshot has the results of the old rules" cmp dump.expected records

crashed power-cut
check "two databases and three journals give the same digest" gives_expected db0 j0 db1 - - j2 - j3

crashed power-cut
truncate -s 12288 db1/data.mdb
check "a damaged database is left out" fetches db1
start_crashed 0 1 2 3
check "its replica fetches the state" goes_on 1
stop_all

crashed power-cut
cp twin/db2/data.mdb db2
check "a database of another history is outvoted" fetches db2

crashed power-cut
cp twin/j3 j3
check "so is a journal of another history" gives_expected $all
start_crashed 0 1 2 3
check "the cluster goes on with it" goes_on 0 1 2 3
stop_all

crashed power-cut
head -c 4096 /dev/urandom | dd of=j0 bs=4096 seek=4 conv=notrunc status=none
check "a damaged journal is outvoted" gives_expected $all
start_crashed 0 1 2 3
check "the cluster goes on with that too" goes_on 0 1 2 3
stop_all

crashed view-change
check "a cluster converts in the middle of a view change" converts $all
start_crashed 0 1 2 3
check "it goes on" goes_on 0 1 2 3
stop_all

crashed epoch-ends
check "a cluster converts just before the end of its epoch" converts $all
start_crashed 0 1 2 3
check "it begins the next epoch" within 120 in_epoch 2
check "it goes on" goes_on 0 1 2 3
stop_all

# A change waits for only ten minutes, so the clocks are set back to the time of the crash.
crashed change-waits
export LD_PRELOAD="$wrong_clock" CLOCK_AHEAD=$(($(stat -c %Y dump.expected) - $(date +%s)))
check "a cluster converts while a change waits for a new voter" converts $all
start_crashed 0 1 2 3
check "it goes on" goes_on 0 1 2 3
members
check "the change still waits" grep -q 'change 1 waits' "$out"
start_crashed 4
check "the change takes effect when that voter runs" within 120 in_epoch 2
check "the new voter has the data" goes_on 4
done_testing
