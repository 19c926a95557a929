# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Functions for benchmarks that compare kpbft with etcd. Source selftests/user/lib.sh first.
# shellcheck disable=SC2154,SC2034 # variables of that library, and for the benchmarks

# Build the load generator, and set $generator to its path.
build_generator()
{
	generator=$bin/../etcd-go/load
	mkdir -p "${generator%/*}"
	GO111MODULE=off CGO_ENABLED=0 GOPATH=/usr/share/gocode GOCACHE=${generator%/*}/cache \
		go build -o "$generator" "$USER_TEST/selftests/etcd/load.go" ||
			bail "load.go cannot be compiled"
}

peer_etcd=$USER_TEST/selftests/bench/peer-etcd.sh

# Start three members of etcd.
start_members()
{
	PEER_NODES=$(for i in 0 1 2; do printf '127.0.0.1:%s:%s ' $((port + 10 + i)) $((port + 20 + i)); done)
	export PEER_NODES PEER_DIR="$PWD"
	for i in 0 1 2; do
		"$peer_etcd" serve $i >"m$i.log" 2>&1 &
		pids="$pids $!"
	done
}

# Set $leader to the endpoint of etcd's leader.
find_leader() { "$peer_etcd" ready && leader=$(cat leader); }
