#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Snapshots: saving a running and a stopped replica, verifying, damaged files, and restoring.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

ctl() { "$bin/pbftctl" "$@" >out 2>err; }
snap() { ctl snapshot "$@"; }
value() { sed -n "s/^$1  *//p" out; }
refuses() { pattern=$1 && shift && { snap "$@"; [ $? = 1 ]; } && grep -q -e "$pattern" err; }
confirmed() { snap verify "$1" -c cluster.conf -k keys/client-103.key && grep -q confirms out; }
records() { "$bin/pbftd" --dump-records --check --db "$1"; }
logs() { within 120 grep -qs -e "$2" "log.$1"; }

# next_epoch N: stop the replicas, delete their databases, and set the cluster file's Epoch to N
next_epoch()
{
	stop_all
	rm -rf db.? status.?
	sed -i "/^Epoch/d; /^\[Cluster\]/a Epoch = $1" cluster.conf
}

# Make heartbeats rare, so that a checkpoint is reached in time only if pbftctl snapshot requests
# it.
new_cluster Window=32 CheckpointInterval=16 Heartbeat=5min
for i in 0 1 2; do start $i --genesis; done
start 3 --genesis --sync always
all_ready
for i in $(seq 200); do printf 'key%d\t%0500d\n' "$i" "$i"; done >pairs
kv 100 load pairs >/dev/null
kv 100 put last word || bail "the cluster does not answer"
caught_up

check "a running replica of an idle cluster is saved" snap save ./db.1 first
check "the snapshot includes the last write" [ "$(value size | sed 's/.* in //')" = '201 records' ]
first_id=$(value snapshot) batch=$(value batch)
check "only its owner may read the snapshot" [ "$(stat -c %a first)" = 600 ]
snap verify first
check "verify prints the same id, and the service" [ "$(value snapshot) $(value service)" = "$first_id kv" ]
all_have "$batch"
check "a correct replica confirms the snapshot" confirmed first
sed '/^\[Cluster\]/,/^$/s/^Id *=.*/Id = 0x7/' cluster.conf >other.conf
check "verify refuses the cluster file of another cluster" \
	refuses 'describes cluster 0x7$' verify first -c other.conf -k keys/client-103.key

# Replica 3 commits its database after each batch. After these writes it must therefore rebuild the
# state of the last checkpoint from its undo log.
kv 100 del key7 && kv 100 put key8 changed && kv 100 put added 1 && kv 100 put zz 1 && caught_up
# A slow save repeats its request, so the last checkpoint may be a later one than that of "first".
same_snapshot()
{
	snap save ./db.1 last --last-checkpoint && last_id=$(value snapshot) &&
		"$bin/pbftctl" snapshot save ./db.3 - --last-checkpoint 2>/dev/null | snap verify - &&
		[ "$(value snapshot)" = "$last_id" ]
}
check "another replica gives the same snapshot, through a pipe" within 60 same_snapshot
snap save other named --db ./db.1 --timeout 120 && ! grep -q 'not known whether' err
ok $? "--db finds the replica, whatever the name" err
kill -STOP "$pid"
check "--last-checkpoint does not wait a minute for a daemon that hangs" \
	timeout 55 "$bin/pbftctl" snapshot save ./db.3 hung --last-checkpoint
kill -CONT "$pid"
check "save fails on a full disk" refuses 'No space left' save ./db.0 /dev/full --last-checkpoint
mkdir volume && : >volume/file && ln -s volume/file link
snap save ./db.0 link --last-checkpoint && [ -L link ] && snap verify volume/file
ok $? "save follows a symbolic link and keeps it"
cp first kept
limited() { (ulimit -f 8 && refuses 'too large' save ./db.0 kept --last-checkpoint); }
check "save fails at the file size limit" limited
check "a failed save keeps the earlier file and leaves no other" \
	[ "$(cmp first kept && echo kept*)" = kept ]

# ---- damaged files --------------------------------------------------------------------------

sed '/^\[Cluster\]/a Epoch = 2' cluster.conf >next.conf
size=$(stat -c %s first)
is_refused()
{
	refuses 'snapshot\|empty' verify bad && refuses . restore bad --unconfirmed -c next.conf --db new && [ ! -e new ]
}
cuts()
{
	for at in 0 5 100 128 $((size / 2)) $((size - 72)) $((size - 64)) $((size - 1)); do
		head -c "$at" first >bad
		is_refused || { echo "# cut at $at: $(cat err)" && return 1; }
	done
}
flips()
{
	for at in 8 12 16 24 32 40 48 80 95 96 127 128 130 132 140 $((size / 2)) $((size - 70)) \
		$((size - 40)) $((size - 1)); do
		cp first bad
		byte=$(od -An -tu1 -j "$at" -N 1 first)
		printf '%b' "\\0$(printf %o $((byte ^ 1)))" |
			dd of=bad bs=1 seek="$at" conv=notrunc status=none
		is_refused || { echo "# bit at $at: $(cat err)" && return 1; }
	done
}
check "a truncated file is refused, and nothing is created" cuts
check "a snapshot with a flipped bit is refused" flips
{ cat first && echo; } >bad
check "a snapshot with trailing bytes is refused" is_refused
check "a restore into the same epoch is refused" \
	refuses 'another Id, or an Epoch above 1' restore first -c cluster.conf --db new
check "a database is never overwritten" refuses 'not empty' restore first -c next.conf --db db.0

# Forge a snapshot as a Byzantine machine could: change its time, and recompute its checksum.
python3 - <<'END'
import hashlib
data = bytearray(open("first", "rb").read())
data[32] ^= 1
data[-32:] = hashlib.sha256(data[:128] + data[-64:-32]).digest()
open("forged", "wb").write(data)
END
check "a forged snapshot with a recomputed checksum passes the offline check" snap verify forged
check "the cluster does not confirm a forged snapshot" \
	refuses 'does not confirm' verify forged -c cluster.conf -k keys/client-103.key

# ---- restoring ------------------------------------------------------------------------------

stop_all
check "a stopped replica is not saved by accident" refuses 'does not run.*--stopped' save ./db.0 second
check "a stopped replica is saved" snap save ./db.0 second --stopped
records db.0 >before
cp -r db.0 damaged
sed -i 's/0000000000100/0000000000999/g' damaged/data.mdb
check "a damaged database is not saved" refuses 'database is damaged' save ./damaged third --stopped

next_epoch 2
check "an unsigned file is not restored by accident" \
	refuses 'not confirmed.*--unconfirmed' restore second -c cluster.conf --db db.0
for i in 0 1 2; do snap restore second --unconfirmed -c cluster.conf --db db.$i || bail "$(cat err)"; done
snap restore - --unconfirmed -c cluster.conf --db db.3 <first
records db.0 >after
check "restore: the database has the same records" cmp before after
for i in 0 1 2 3; do start $i --genesis; done
odd=$pid
check "the restored cluster serves the last state" [ "$(kv 100 get key8)" = changed ]
check "a replica restored from a different snapshot exits" within 120 gone $odd
check "the replica logs that it was restored from a different snapshot" \
	logs 3 'restored from a different snapshot'
check "a peer logs the replica that was restored from a different snapshot" \
	logs 0 'replica 3 was restored from a different snapshot'
check "the new cluster can be saved" snap save ./db.0 third

next_epoch 3
for i in 0 1; do snap restore first --unconfirmed -c cluster.conf --db db.$i || bail "$(cat err)"; done
for i in 2 3; do snap restore third --unconfirmed -c cluster.conf --db db.$i || bail "$(cat err)"; done
for i in 0 1 2 3; do start $i --genesis; done
unanswered() { ! seconds=1 kv 100 get key8 2>/dev/null; }
check "a cluster split evenly between two snapshots answers nothing" unanswered
check "a replica of the split cluster logs that the snapshots differ" \
	logs 0 'replica [23] was restored from a different snapshot'

# ---- damage to a value that was written after the last checkpoint

stop_all
rm -rf db.* keys damaged
plain_cluster Heartbeat=5min
start_all --sync always
kv 100 put key8 changed && caught_up
stop_all
sed -i 's/changed/chanGed/g' db.0/data.mdb
check "a database with a damaged new value is not saved" \
	refuses 'database is damaged' save ./db.0 fourth --stopped
done_testing
