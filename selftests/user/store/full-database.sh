#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Clients store more data than the cluster, one replica or one disk can hold.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

# records FROM TO: print records of 10 KB for pbft-kv load, numbered from FROM up to before TO
records()
{
	n=$1
	while [ "$n" -lt "$2" ]; do
		printf 'key%s\t%010000d\n' "$n" "$n"
		n=$((n + 1))
	done
}

running() { for p in $pids; do ! gone "$p" || return 1; done; }

refused() { kv 100 put more "$(printf %060000d 1 | cut -c 1-50000)" 2>err && return 1; grep -q full err; }

# run I SIZE [OPTION...]: start a replica with a journal and a store limit of SIZE
run()
{
	i=$1 size=$2
	shift 2
	start "$i" --journal "j.$i" --journal-size 16M --map-size "$size" "$@"
}

all_say()
{
	for i in 0 1 2 3; do grep -q "$1" "log.$i" || return 1; done
}

new_cluster
# Vary the options, which change when a batch executes. All replicas must still refuse the same
# writes.
run 0 1M --genesis --sync always
run 1 1M --genesis --tentative
run 2 1M --genesis
run 3 1M --genesis
kv 100 put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
records 0 150 >table
check "1.5 MB do not fit into 1 MB" sh -c '! "$@" 2>err' sh "$bin/pbft-kv" -c cluster.conf -i 101 \
	-k keys/client-101.key -q load table
check "the client reports that the store has no room" grep -q 'no room' err
check "no replica has exited because the store is full" running
check "a full store can still be read" [ "$(kv 102 get first)" = 1 ]
check "all logs report that the store is full" \
	within 60 all_say 'bytes are used'
check "a full store refuses a further write" refused
check "a key can be deleted from a full store" kv 102 del key7
check "a key can be stored after the deletion" kv 102 put new 1
n=0
while [ $n -lt 8 ]; do kv 102 put new $n || bail "no answer"; n=$((n + 1)); done
check "all replicas have the same state after the store was full" within 60 same_checkpoint

# Raise the limit on one replica after the other, while clients continue.
turn=0
for p in $pids; do
	kill "$p"
	within 60 gone "$p" || bail "replica $turn does not end"
	run $turn 4M
	within 60 at_least $turn last_exec "$(field $((turn ^ 1)) last_exec)" ||
		bail "replica $turn does not come back"
	kv 103 put turn $turn || bail "no answer"
	turn=$((turn + 1))
done
larger() { kv 103 put turn again && at_least 0 state_limit 4000000 && at_least 3 state_limit 4000000; }
check "the store limit rises once all replicas have a larger --map-size" within 60 larger
check "1.5 MB are stored under the higher limit" kv 101 -q load table
check "all replicas have the same state under the higher limit" within 60 same_checkpoint
stop_all

rm -rf db.* j.* status.*
for i in 0 1 2; do start $i --genesis; done
start 3 --genesis --map-size 1M
kv 100 put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
within 60 grep -q 'agreed on a store limit' log.0 || bail "the voters do not vote on the limit"
check "all data is stored although one replica has a smaller --map-size" kv 101 -q load table
done_by_all() { kv 100 put other 1 && same_checkpoint && at_least 3 state_bytes 1500000; }
check "the replica with the smaller --map-size reaches the same state" within 60 done_by_all
stop_all

mkdir disk
if ! unshare -rm mount -t tmpfs -o size=1M tmpfs disk 2>/dev/null; then
	skip "a full disk" "no namespace to mount a small one in"
	done_testing
fi
rm -rf db.* status.*
for i in 0 1 2; do start $i --genesis; done
# shellcheck disable=SC2016 # the inner shell expands these
unshare -rm sh -c 'mount -t tmpfs -o size=1M tmpfs disk && exec "$@"' sh "$bin/pbftd" --userspace \
	-c cluster.conf -k keys/replica-3.key --db disk/db --genesis --journal-mode none >log.3 2>&1 &
pid=$!
pids="$pids $pid"
check "all data is stored although one replica's disk is full" kv 101 -q load table
check "the replica with the full disk exits" within 60 gone $pid
check "the replica with the full disk logs that no space is left" grep -qi 'no space left' log.3

# full OPTION...: start a replica with one of its files on a full disk
full()
{
	stop_all	# the previous replica may still hold the port
	: >log.3
	# shellcheck disable=SC2016,SC2046 # the inner shell expands these; one option or none
	unshare -rm sh -c 'mount -t tmpfs -o size=64k tmpfs disk && mkdir disk/db
		cat /dev/zero >disk/zero 2>/dev/null; exec "$@"' sh "$bin/pbftd" --userspace \
		-c cluster.conf -k keys/replica-3.key --genesis $(no_journal "$@") "$@" >log.3 2>&1 &
	pid=$!
	pids="$pids $pid"
	within 60 grep -qi 'no space left' log.3
}
check "pbftd reports that there is no space for a new database" full --db disk/db
check "pbftd reports that there is no space for a journal" full --db db.4 --journal disk/journal
check "pbftd reports that there is no space for the pidfile" full --db db.5 --pidfile disk/pid
check "pbftd reports that there is no space for the status file" full --db db.6 --status disk/status
done_testing
