# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Functions for benchmarks that compare kpbft with etcd. Source selftests/user/lib.sh first.
# shellcheck disable=SC2154,SC2034 # variables of that library, and for the benchmarks

client_url() { echo "http://127.0.0.1:$((port + 10 + $1))"; }
peer_url() { echo "http://127.0.0.1:$((port + 20 + $1))"; }

# Build the load generator, and set $generator to its path.
build_generator()
{
	generator=$bin/../etcd-go/load
	mkdir -p "${generator%/*}"
	GO111MODULE=off CGO_ENABLED=0 GOPATH=/usr/share/gocode GOCACHE=${generator%/*}/cache \
		go build -o "$generator" "$USER_TEST/selftests/etcd/load.go" ||
			bail "load.go cannot be compiled"
}

start_members()
{
	for i in 0 1 2; do
		etcd --name "m$i" --data-dir "m$i" --heartbeat-interval 500 --election-timeout 5000 \
			--listen-client-urls "$(client_url $i)" \
			--advertise-client-urls "$(client_url $i)" \
			--listen-peer-urls "$(peer_url $i)" \
			--initial-advertise-peer-urls "$(peer_url $i)" \
			--initial-cluster "m0=$(peer_url 0),m1=$(peer_url 1),m2=$(peer_url 2)" \
			>"m$i.log" 2>&1 &
		pids="$pids $!"
	done
}

# Set $leader to the endpoint of etcd's leader.
find_leader()
{
	leader=$(ETCDCTL_API=3 etcdctl \
		--endpoints "$(client_url 0),$(client_url 1),$(client_url 2)" endpoint status |
		awk -F ', ' '$5 == "true" { print $1 }')
	[ -n "$leader" ]
}
