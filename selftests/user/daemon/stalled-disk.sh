#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# In a quiet cluster, all tools agree that a replica whose journal or database has stalled is not ready.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

probe() { curl -s --noproxy '*' -m 60 "127.0.1.$(($1 + 1)):$port/readyz" | grep -q "$2"; }
are_ready() { for m; do within 120 probe "$m" '^ok' || return; done; }
is_stuck() { ctl cluster "$(db 0)"; grep -q "$(machine "$1")  *stuck" out; }
shown() { pbftctl show "$(db 0)" --json | sed -n "s/^ *\"$1\": *\([0-9]*\).*/\1/p" | head -n 1; }
passes_checkpoint() { app put key value && [ "$(shown h)" -gt "$1" ]; }

# not_ready I NAME: check each tool while that file of machine I has stalled
not_ready()
{
	check "$2: /readyz fails, and names the disk" within 120 probe "$1" 'disk .* has stalled'
	check "$2: so does wait" exits 3 "disk of its $2" \
		pbftctl wait "$(db "$1")" --active --voting --synced --timeout 1
	check "$2: cluster shows the replica as stuck" within 120 is_stuck "$1"
	check "$2: doctor on a peer names the disk" finds 0 disk-hangs "replica $1 hangs: .* its $2"
	check "$2: the others stay ready" are_ready 0 1
}

skip_without curl
# Execution goes on for an interval after a checkpoint that hangs, which here takes 40 seconds.
init_cluster --set Heartbeat=5s --set Timeout=10s
for n in 0 1 2 3; do
	pbftctl join "$(bundle $n)" --userspace --dir m$n >command.$n || bail "machine $n cannot join"
	file=journal
	[ $n != 3 ] || file=db/data.mdb
	LD_PRELOAD="${LD_PRELOAD-} $bin/lacking-host.so" SLOW_DISK=hang.$n SLOW_FILE=m$n/r/$file \
		run $n --metrics "127.0.1.$((n + 1)):$port"
done
within 120 has_version "$top_version" || bail "the cluster does not reach version $top_version"
within 120 passes_checkpoint 0 || bail "there is no checkpoint"
check "replicas with slow disks are ready" are_ready 0 1 2 3

touch hang.2
not_ready 2 journal
rm hang.2
check "the replica is ready when its journal's disk returns" are_ready 2

touch hang.3
within 120 passes_checkpoint "$(shown h)" || bail "there is no checkpoint"
not_ready 3 database
rm hang.3
check "the replica is ready when its database's disk returns" are_ready 3
done_testing
