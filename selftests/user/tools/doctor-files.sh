#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl doctor on a cluster from init and join, when options and files are wrong. The test
# follows each remedy, and checks that it cures the fault.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

# restart I [OPTION...]: restart machine I, and wait until it votes
restart() { stop "$1" && run "$@" && votes "$1"; }

# ---- mistakes at the first start

init_cluster
for m in 0 1 2 3; do
	pbftctl join "$(bundle $m)" --userspace --dir m$m >command.$m || bail "machine $m cannot join"
done
sed -i 's/^CheckpointInterval *=.*/CheckpointInterval = 4/' m3/r.conf
run 3
check "the daemon refuses a founding file that was edited" logs 3 'founding file was edited'
within 120 gone "$(cat pid.3)"
# The files of an earlier release have no fingerprint that would show it.
sed -i '/^#: /d' m?/r.conf
for m in 0 1 2 3; do run $m --journal-mode async --map-size 2M; done
check "doctor reports a cluster file that was edited before the first start" \
	finds 0 setting 'Replica 3 has CheckpointInterval = 4.*same cluster file.*cluster works without it, move that journal'
check "doctor reports that the membership is not agreed" finds 0 not-founded
check "doctor notes that no replica has a durable journal" \
	grep -q '^note journal .*without --journal-mode' found
cp m0/r.conf m3/r.conf
stop 3
run 3 --map-size 2M
logs 3 'journal was written with a different' && within 120 gone "$(cat pid.3)"
rm m3/r/journal
run 3 --map-size 2M
check "the replica votes with that file and without its journal" votes 3
check "the same file cures the first" cured 0 setting
check "and the second" cured 0 not-founded
check "doctor warns of a journal that is less durable than another" finds 0 journal 'Replica 2 has no'
for m in 0 1 2; do restart $m --map-size 2M; done
check "restarts without --journal-mode cure that" cured 0 journal

# ---- a store that is full of history

head -c 50000 /dev/zero >value
fill() { for _ in $(seq 100); do app put same --file value 2>err || break; done; grep -q full err; }
fill || bail "the store does not fill up: $(cat err)"
check "the refusal and the log advise a compaction" \
	[ "$(grep -l 'is full.*compact' err log.0 | wc -l)" = 2 ]
check "doctor reports that the store refuses writes" finds 0 database-full 'refuses writes'
PBFT_CLUSTER=app/cluster.conf PBFT_KEY=app/client.key sh -c "$(advised 'pbft-kv compact')" >out
check "the advised compaction makes room" within 120 app put same --file value 2>err
check "doctor no longer reports a full store" cured 0 database-full
fill || bail "the store does not fill up again: $(cat err)"
restart 3
check "doctor notes a --map-size that differs" finds 0 map-size 'Replica 3 has a --map-size'
for m in 0 1 2; do restart $m; done
check "a larger --map-size makes room too" within 120 app put same --file value 2>err
check "nothing is wrong then" well 0

# ---- files that were changed while the daemons run, after a change of the keys

agree rekey
for m in 0 1 2 3; do logs $m 'epoch 2 begins' || bail "there is no new epoch"; done
votes 0 1 2 3
echo 'Window 32' >>m2/r.conf
sed 's/^Window *=.*/Window = 32/' "$(db 3)/members/cluster.conf" >m3/r.conf
check "doctor reports an invalid cluster file" finds 0 cluster-file 'Replica 2 .*members/cluster.conf'
check "doctor reports an edited cluster file" finds 0 cluster-file 'Replica 3 .*members/cluster.conf'
for m in 2 3; do cp "$(db $m)/members/cluster.conf" m$m/r.conf; done
check "the advised copies cure both" well 0
# Root may write any file, unless it gives up that capability.
[ "$(id -u)" != 0 ] || sed -i 's/^/setpriv --inh-caps -all --bounding-set -dac_override /' command.1
check "the daemon starts without that capability" restart 1

for file in m1/r.key "$(db 1)"; do
	chmod u-w "$file"
	check "doctor reports that $file is read-only" finds 0 read-only 'Replica 1 .*mode'
	chmod u+w "$file"
	check "its former mode cures that" cured 0 read-only
done

rm m2/r/journal
check "doctor reports a deleted journal" finds 0 files-gone 'Replica 2'
check "the replica votes after the advised restart" restart 2
rm -r "$(db 1)"
check "doctor reports a deleted database" finds 0 files-gone 'Replica 1'
check "that replica votes after a restart too" restart 1
check "nothing is wrong after these restarts" well 0

# ---- another service

# ended_with PATTERN: doctor on machine 3 prints this error of its daemon
ended_with()
{
	within 120 gone "$(cat pid.3)" && doctor 3
	grep -q "ended with an error: .*$1" doctor.err
}

stop 3
run 3 --service kv
check "doctor says that the database belongs to another service" \
	ended_with "service mvcc, not to kv.*the cluster's --service"
rm "$(db 3)/data.mdb"
run 3 --service kv
check "doctor says that the other replicas run another service" \
	ended_with 'other replicas have the service mvcc.*data.mdb, move that away'
rm "$(db 3)/data.mdb"
run 3
check "the replica votes after the advised steps" votes 3

# ---- the host and its network

stop 2
with_fault rmem-max:212992 run 2
check "doctor notes small socket buffers" finds 0 socket-buffers 'net.core.rmem_max=[0-9]'
limit=$(advised sysctl | sed -n 's/.*rmem_max=\([0-9]*\).*/\1/p')
check "it advises a higher limit" [ "$limit" -gt 212992 ]
stop 2
with_fault "rmem-max:$limit" run 2
votes 2
if [ "$(cat /proc/sys/net/core/[rw]mem_max | sort -n | head -n 1)" -ge "$limit" ] 2>/dev/null; then
	check "the advised limit cures that" cured 0 socket-buffers
else
	skip "the advised limit cures that" "this host's own limit is lower"
fi
stop 2
with_fault no-tcp run 2
check "doctor reports a firewall that drops TCP" finds 0 tcp 'from replica 2 reaches'
restart 2
check "an open port cures that" cured 0 tcp

# ---- files in memory

if [ "$(stat -f -c %T /dev/shm)" != tmpfs ] || [ "$(stat -f -c %T .)" = tmpfs ]; then
	skip "doctor notes files in memory" "the test needs a tmpfs at /dev/shm and a disk at TMPDIR"
	done_testing
fi
memory=$(mktemp -d -p /dev/shm)
trap 'finish; rm -rf "$memory"' EXIT
stop 0 1 2 3
for m in 0 1 2 3; do mv m$m "$memory" && ln -s "$memory/m$m" . && run $m; done
check "doctor notes that all replicas are in memory" finds 0 volatile 'All replicas'
for n in 0 1 2 3; do
	stop $n && rm m$n && mv "$memory/m$n" . && run $n && votes $n
	[ $n != 0 ] || check "doctor warns of those that remain there" finds 0 volatile 'Replica 1 keeps'
done
check "moving the files to a disk cures that" cured 0 volatile
done_testing
