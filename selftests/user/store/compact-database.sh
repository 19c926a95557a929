#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl compact gives free space back, while the replica serves and when it is stopped.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"

ctl() { "$bin/pbftctl" "$@" >out 2>err; }
on_disk() { du -k "db.$1/data.mdb" | cut -f 1; }
digest() { "$bin/pbftd" --dump-head --check --db "$1" | grep '^root'; }

head -c 8192 /dev/zero >probe
if ! fallocate --punch-hole -l 4096 probe 2>/dev/null; then
	skip "compacting" "this file system cannot punch holes"
	done_testing
fi
new_cluster Window=16 CheckpointInterval=4
start_all
for i in $(seq 300); do printf 'big%d\t%050000d\n' "$i" "$i"; done >big
for i in $(seq 300); do printf 'small%d\t%0100d\n' "$i" "$i"; done >small
cat big small >all
kv 100 -q load all >/dev/null || bail "the cluster does not answer"

# Compaction must keep the pages of a snapshot that is being saved. Start a save that stays in
# progress because it blocks on a full pipe.
mkfifo pipe
"$bin/pbftctl" snapshot save ./db.1 pipe 2>saved &
saver=$!
pids="$pids $saver"
exec 3<pipe
dd bs=1 count=1 status=none <&3 >copy

for i in $(seq 300); do printf 'big%d\tx\n' "$i"; done >shrunk
kv 100 load shrunk >/dev/null || bail "the cluster does not answer"
"$bin/pbft-bench" -c cluster.conf --keys keys --clients 101 -w put -r 50 -s 600 --warmup 0 \
	--key-space 50 >bench 2>&1 &
load=$!
pids="$pids $load"
caught_up
before=$(on_disk 0)
check "a running replica is compacted" ctl compact ./db.0
echo "# $(cat out)"
check "the compacted database takes less than a third of its former space" \
	[ "$(on_disk 0)" -lt $((before / 3)) ]
check "a replica is compacted while its snapshot is being saved" ctl compact ./db.1
cat <&3 >>copy
check "the snapshot save that overlaps a compaction succeeds" wait $saver
check "the snapshot saved during a compaction is intact" ctl snapshot verify copy
kill -INT $load
check "no client operation has failed during the compactions" wait $load
check "pbftctl recover succeeds on the compacted replica" ctl recover ./db.0 --wait
check "recovery finds no damaged page after the compaction" grep -q ' 0 damaged' out
check "the freed pages can be used again" kv 100 -q load big
check "all small records survive the compaction" kv 100 -q verify small
kv 100 -q load shrunk
for i in $(seq 30); do kv 100 put count "$i"; done

stop_all
was=$(digest db.2) length=$(stat -c %s db.2/data.mdb)
check "a stopped replica is compacted" ctl compact ./db.2
check "offline compaction shrinks the database file to less than a third" \
	[ "$(stat -c %s db.2/data.mdb)" -lt $((length / 3)) ]
check "offline compaction keeps the state digest" [ "$(digest db.2)" = "${was:-none}" ]
start 2
check "pbftd starts from the compacted database" within 120 grep -q 'at batch [1-9]' log.2
# Replica 2 now runs alone, and takes no checkpoints without a quorum.
check "a replica without a quorum is compacted" ctl compact ./db.2
check "the compaction warns that no checkpoint was taken" grep -q 'waiting for a checkpoint' err
done_testing
