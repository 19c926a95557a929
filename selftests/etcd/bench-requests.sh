#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The part requests of `make bench-etcd`: run the same load generator against pbft-etcd with four
# replicas, and against the leader of a three-member etcd. Both flush their logs to the disk of TMPDIR. The two take
# turns for ROUNDS rounds of DURATION seconds, and the table shows the medians. Use an idle machine.
# The cluster has the settings of pbftctl init, and the KEY=VALUE words of SETTINGS.
#
# The generator is etcd's Go client. On a small machine it takes up to half of the processors, so the
# rows for throughput are repeated with h2load, which is much cheaper but uses only one key.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/etcd/lib-bench.sh
. "$USER_TEST/selftests/etcd/lib-bench.sh"

# with_h2load ENDPOINT put|get COUNT SECONDS: run COUNT h2load clients, and print their operations
# per second
with_h2load()
{
	if [ "$2" = put ]; then
		method=Put least=8
		printf '\000\000\000\001\010\012\003key\022\200\002%0256d' 0
	else
		method=Range least=256
		printf '\000\000\000\000\005\012\003key'
	fi >request
	# A gRPC error also has HTTP status 200, but no data, so check the number of bytes received.
	h2load -c "$3" -D "$4" -d request -H 'content-type: application/grpc' -H 'te: trailers' \
		"http://${1#http://}/etcdserverpb.KV/$method" | tr -d '()' |
		awk -v least=$least -v seconds="$4" '
			$1 == "requests:" { count = $8 }
			$1 == "traffic:" { data = $(NF - 1) }
			END { if (!count || data < least * count) exit 1; print int(count / seconds) }'
}

# row NAME COLUMN TARGET MODE COUNT: run the generator with MODE and COUNT on both systems. Print a
# table row with the medians of column COLUMN of its output, their ratio, and the text TARGET.
row()
{
	rm -f ours theirs
	for _ in $(seq "$rounds"); do
		within 60 find_leader || bail "etcd has no leader"
		"$generator" "$endpoint" "$4" "$5" "${DURATION:-5}" >>ours || bail "pbft-etcd fails"
		"$generator" "$leader" "$4" "$5" "${DURATION:-5}" >>theirs || bail "etcd fails"
	done
	print_row "$@"
}

peak_memory() { echo "peak memory of the gateway: $(sed -n 's/^VmHWM:\s*//p' "/proc/$gateway/status")$1"; }

# put_cost ENDPOINT PID: print the gateway's processor time for a put of one client, in us
put_cost()
{
	read -r before _ <"/proc/$2/schedstat"
	rate=$("$generator" "$1" put 1 "${DURATION:-5}") || bail "pbft-etcd fails"
	read -r after _ <"/proc/$2/schedstat"
	awk "BEGIN { print int(($after - $before) / 1000 / ${rate% *} / ${DURATION:-5}) }"
}

# Compare a second gateway, which has the idle watchers, with the first.
idle_watchers()
{
	plain=$gateway first=$endpoint endpoint=127.0.0.1:$((port + 1))
	start_gateway
	"$generator" "$endpoint" idle 10000 3600 >idle.log &
	pids="$pids $!"
	within 600 grep -q watching idle.log || bail "the watches are not created"
	rm -f ours theirs
	for _ in $(seq "$rounds"); do
		put_cost "$endpoint" "$gateway" >>ours
		put_cost "$first" "$plain" >>theirs
	done
	printf '%-34s %10s %10s\n' 'idle watchers' 10000 none
	print_row "gateway's time for a put, us" 1 "at most 1.2"
}

skip_without go "${ETCD:-etcd}" busybox h2load
build_generator

first_daemon=pbftd journal_size=256M log_settings=${SETTINGS:-ReadOnly=yes}
start_cluster
start_gateway
start_members

print_machine
printf '%-34s %10s %10s %6s  %s\n' '' pbft-etcd etcd ratio target
row "put, 1 connection, ms" 2 "at most 1.2" put 1
row "put, 64 connections, per second" 1 '' put 64
row "get, 64 connections, per second" 1 '' get 64
row "event for 1000 watchers, ms" 2 "at most 1" watch 1000
go_client=$generator generator=with_h2load
row "put, 64 connections of h2load" 1 '' put 64
row "get, 64 connections of h2load" 1 '' get 64
generator=$go_client
peak_memory
row "1 MB for 400 watchers, ms" 2 '' large 400
peak_memory '; the target is at most 150 MB'
row "update beside 12 lists, ms" 2 "at most 2" update 12
idle_watchers
