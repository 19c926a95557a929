#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The part puts of `make bench-etcd`: etcd's Go client writes PUTS new random keys with values of 1 KB,
# 500 at a time, to the cluster of pbftctl init behind pbft-etcd, and to three members of etcd. Each
# of the ROUNDS rounds has new clusters. The disk of TMPDIR must have no other writer.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/etcd/lib-bench.sh
. "$USER_TEST/selftests/etcd/lib-bench.sh"

puts=${PUTS:-200000}

# memory FIELD PID...: print the largest value that these processes have in their status, in MB
memory()
{
	field=$1
	shift
	for process; do cat "/proc/$process/status"; done |
		awk -v field="$field:" '$1 == field && $2 > most { most = $2 }
			END { printf "%.0f", most * 1024 / 1e6 }'
}

# measure FILE ENDPOINT PID...: add a line of figures to the file. These processes store the data.
# They are stopped before the disk is read again, so that the writes that they have put off count.
measure()
{
	file=$1 target=$2
	shift 2
	sync
	before=$(sectors)
	result=$("$generator" "$target" fill 500 "$puts") || bail "the puts to $target fail"
	used="$(memory VmHWM "$@") $(memory RssAnon "$@")"
	[ "$file" != ours ] || used="$used $(memory VmHWM "$(cat pid.gateway)") $(view_changes)"
	# One at a time, because a leader of etcd waits for a successor, unless it is the last.
	for process in $pids; do
		kill "$process"
		wait "$process" 2>/dev/null
	done
	pids=
	sync
	echo "${result% *} $((($(sectors) - before) * 512 / $# / puts)) $used" >>"$file"
	rm -rf m? app cluster
}

[ "$puts" -ge 1 ] 2>/dev/null || bail "PUTS is not a positive number"
[ "$(sectors)" != 0 ] || bail "TMPDIR is not on a block device whose writes can be counted"
skip_without go "${ETCD:-etcd}" busybox
build_generator
print_machine
for _ in $(seq "$rounds"); do
	start_joined
	# shellcheck disable=SC2046 # a list of processes
	measure ours "$endpoint" $(cat pid.[0-3])
	start_members
	within 60 find_leader 2>/dev/null || bail "etcd has no leader"
	# shellcheck disable=SC2086
	measure theirs "$leader" $pids
done
printf '%-34s %10s %10s %6s  %s\n' "$puts puts of 1 KB" pbft-etcd etcd ratio ''
print_row "puts a second" 1 ''
print_row "device bytes for a put" 2 'on each machine'
print_row "peak resident memory, MB" 3 'of the largest replica or member, with mapped files'
print_row "anonymous memory at the end, MB" 4 'the same, without files'
echo "peak resident memory of the gateway: $(median ours 5) MB"
echo "view changes in each round: $(cut -d ' ' -f 6 ours | xargs)"
