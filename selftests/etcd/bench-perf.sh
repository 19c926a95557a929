#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The part perf of `make bench-etcd`: etcd's own acceptance test, `etcdctl check perf --load=l`, on the
# cluster of pbftctl init behind pbft-etcd, and on three members of etcd. Both use the disk of TMPDIR.
# Each process stands for a machine. Its figures are those of the minute in which the test writes.
# shellcheck disable=SC2317 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/etcd/lib-bench.sh
. "$USER_TEST/selftests/etcd/lib-bench.sh"

export ETCDCTL_API=3
seconds=60

# usage PID...: print for each process its name, its processor time in ticks, and the bytes that it
# has passed to write(). Its write_bytes would count a whole large folio for each changed page.
usage()
{
	for process; do
		awk '{ gsub(/[()]/, ""); printf "%s %d ", $2, $14 + $15 }' "/proc/$process/stat"
		sed -n 's/^wchar: //p' "/proc/$process/io"
	done
}

# measure NAME ENDPOINT DISKS PID...: so many of the processes store data
measure()
{
	name=$1 target=$2 disks=$3
	shift 3
	sync
	written=$(sectors)
	usage "$@" >before
	etcdctl --endpoints "$target" check perf --load=l >report 2>&1 &
	sleep $seconds
	usage "$@" >after
	written=$((($(sectors) - written) * 512))
	wait $!
	rate=$(sed -n 's/.*Throughput[^0-9]*\([0-9]*\) writes.*/\1/p' report)
	[ -n "$rate" ] || bail "etcdctl has failed on $name: $(tail -n 1 report)"
	echo "$name:"
	tr '\r' '\n' <report | sed -n 's/.*\(\(PASS\|FAIL\): \|^Slowest\|^Stddev\)/  \1/p'
	paste before after | awk -v puts=$((rate * seconds)) -v hz="$(getconf CLK_TCK)" '{
		printf "  %-10s %5.0f us and %6.0f written bytes for a put\n", $1,
			($5 - $2) * 1e6 / hz / puts, ($6 - $3) / puts
	}'
	echo "  device bytes for a put, on each of $disks machines: $((written / disks / rate / seconds))"
}

skip_without "${ETCD:-etcd}" etcdctl busybox
print_machine
start_joined
# shellcheck disable=SC2086 # a list of processes
measure kpbft "$endpoint" 4 $pids
echo "  view changes: $(view_changes)"
stop gateway 0 1 2 3
rm -rf m?

pids=
start_members
within 60 find_leader 2>/dev/null || bail "etcd has no leader"
# shellcheck disable=SC2086
measure "$("$peer_etcd" name)" "$leader" 3 $pids
