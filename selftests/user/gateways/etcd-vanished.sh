#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-etcd closes the connections of machines that vanish, whether or not it sends them anything.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

watch()
{
	curl -sN --noproxy '*' --interface "$1" -d "{\"create_request\":{\"key\":\"aw==\"$2}}" \
		"http://$endpoint/v3/watch" >/dev/null &
	pids="$pids $!"
}

watchers() { get -o page "http://$endpoint/metrics" && grep -qx "pbft_etcd_watchers $1" page; }

PATH=$PATH:/usr/sbin
skip_without curl nft
[ "$(readlink /proc/$$/ns/net)" != "$(readlink /proc/$PPID/ns/net)" ] ||
	skip_all "the test has no network namespace of its own"
first_daemon=pbftd
start_cluster
start_gateway --watch-progress-notify-interval 1s
watch 127.0.0.1 ''
watch 127.0.0.9 ''
watch 127.0.0.9 ',"progress_notify":true'
within 120 watchers 3 || bail "the watches are not created"
nft 'add table ip t; add chain ip t c { type filter hook input priority 0; };
	add rule ip t c ip daddr 127.0.0.9 drop; add rule ip t c ip saddr 127.0.0.9 drop' ||
	skip_all "this kernel has no nftables"
check "only the idle connection of the live machine stays" within 180 watchers 1
done_testing
