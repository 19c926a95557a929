#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# `make bench-etcd`: one load generator against pbft-etcd with four replicas, and against the leader
# of three members of etcd. Both flush their logs to the disk of TMPDIR. The two take turns for
# ROUNDS rounds of DURATION seconds, and the table has the medians. Use an idle machine.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

rounds=${ROUNDS:-5} work=$bin/../etcd-go

client_url() { echo "http://127.0.0.1:$((port + 10 + $1))"; }
peer_url() { echo "http://127.0.0.1:$((port + 20 + $1))"; }
median() { cut -d ' ' -f "$2" "$1" | sort -g | sed -n "$(((rounds + 1) / 2))p"; }

find_leader()
{
	leader=$(etcdctl \
		--endpoints "$(client_url 0),$(client_url 1),$(client_url 2)" endpoint status |
		awk -F ', ' '$5 == "true" { print $1 }')
	[ -n "$leader" ]
}

row()	# NAME COLUMN TARGET MODE COUNT
{
	rm -f ours theirs
	for _ in $(seq "$rounds"); do
		within 60 find_leader || bail "etcd has no leader"
		"$work/load" "$endpoint" "$4" "$5" "${DURATION:-5}" >>ours || bail "pbft-etcd fails"
		"$work/load" "$leader" "$4" "$5" "${DURATION:-5}" >>theirs || bail "etcd fails"
	done
	awk -v name="$1" -v a="$(median ours "$2")" -v b="$(median theirs "$2")" -v target="$3" \
		'BEGIN { printf "%-34s %10s %10s %6.2f  %s\n", name, a, b, a / b, target }'
}

needs go etcd etcdctl
mkdir -p "$work"
GO111MODULE=off CGO_ENABLED=0 GOPATH=/usr/share/gocode GOCACHE=$work/cache \
	go build -o "$work/load" "$USER_TEST/selftests/etcd/load.go" ||
		bail "load.go cannot be compiled"

first_daemon=pbftd journal_size=256M
start_cluster
start_gateway
for i in 0 1 2; do
	etcd --name "m$i" --data-dir "m$i" --heartbeat-interval 500 --election-timeout 5000 \
		--listen-client-urls "$(client_url $i)" --advertise-client-urls "$(client_url $i)" \
		--listen-peer-urls "$(peer_url $i)" --initial-advertise-peer-urls "$(peer_url $i)" \
		--initial-cluster "m0=$(peer_url 0),m1=$(peer_url 1),m2=$(peer_url 2)" >"m$i.log" \
		2>&1 &
	pids="$pids $!"
done

echo "$(etcd --version | head -n 1), $(nproc) processors, load $(cut -d ' ' -f 1 /proc/loadavg)"
printf '%-34s %10s %10s %6s  %s\n' '' pbft-etcd etcd ratio target
row "put, 1 connection, ms" 2 "at most 1.2" put 1
row "put, 64 connections, per second" 1 "at least 3" put 64
row "get, 64 connections, per second" 1 "at least 3" get 64
row "event for 1000 watchers, ms" 2 "at most 1" watch 1000
echo "peak memory of the gateway: $(sed -n 's/^VmHWM:\s*//p' "/proc/$gateway/status")"
