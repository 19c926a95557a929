#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The part kubernetes of `make bench-etcd`: one kube-apiserver runs on the cluster of pbftctl init behind
# pbft-etcd, and another on the leader of three members of etcd. Both use the disk of TMPDIR. They take
# turns for ROUNDS rounds of objects.go, with OBJECTS objects and WATCHERS watchers, after one that warms up.
# shellcheck disable=SC2317 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/etcd/lib-bench.sh
. "$USER_TEST/selftests/etcd/lib-bench.sh"
# shellcheck source=selftests/etcd/lib-kubernetes.sh
. "$USER_TEST/selftests/etcd/lib-kubernetes.sh"

objects=${OBJECTS:-2000} watchers=${WATCHERS:-10}

# serve ENDPOINT PORT: start an API server on this store, and set $server to its URL. Secrets have no
# cache, so their lists read the store, as does every list that fills a cache.
serve()
{
	endpoint=$1 api_port=$2 server=https://127.0.0.1:$2
	start_apiserver --watch-cache-sizes='secrets#0'
}

# ticks PID...: print the processor time of these processes
ticks() { for process; do cat "/proc/$process/stat"; done | awk '{ sum += $14 + $15 } END { print sum }'; }

# measure URL PID...: print the figures of one round, and the seconds of processor time of the store
measure()
{
	url=$1
	shift
	before=$(ticks "$@")
	figures=$("$generator" "$url" tls.crt "$token" "round-$round" "$objects" "$watchers") || return
	echo "$figures $(awk "BEGIN { printf \"%.2f\", ($(ticks "$@") - $before) / $(getconf CLK_TCK) }")"
}

skip_without go "${ETCD:-etcd}" busybox
build_generator objects
start_joined
replicas=$pids
start_members
members=${pids#"$replicas"}
within 60 find_leader 2>/dev/null || bail "etcd has no leader"
serve "$endpoint" $((port + 2))
on_replicas=$server
serve "${leader#http://}" $((port + 3))

print_machine
echo "$(kube-apiserver --version), $objects objects of 4 KB, $watchers watchers"
for round in $(seq 0 "$rounds"); do
	[ "$round" != 1 ] || rm ours theirs
	# shellcheck disable=SC2086 # lists of processes
	{
		measure "$on_replicas" $replicas >>ours || bail "the API server on pbft-etcd fails"
		measure "$server" $members >>theirs || bail "the API server on etcd fails"
	}
done
printf '%-34s %10s %10s %6s  %s\n' '' pbft-etcd etcd ratio 'better is'
print_row 'creations a second, 32 clients' 1 higher
print_row 'updates a second, 32 clients' 2 higher
print_row 'one update and its events, ms' 3 lower
print_row 'a list from the cache, ms' 4 lower
print_row 'a list from the store, ms' 5 lower
print_row "store's processor time a round, s" 6 lower
echo "view changes: $(view_changes)"
