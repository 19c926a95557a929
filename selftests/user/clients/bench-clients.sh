#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-bench --clients N runs on a cluster from pbftctl init, whose clients share one key.

# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

bench() { pbft-bench -c app/cluster.conf --warmup 0 --timeout 120 "$@" >out; }

join_all
for load in '-w 0/0' '-w get' '-w put --mvcc' '-w mix -H history'; do
	# shellcheck disable=SC2086 # several words
	bench $load -n 80 --clients 8 && grep -q '8 clients' out
	ok $? "eight clients share the key: $load" out
done
check_is "the history tells them apart" "$(sed '1d; s/ .*//' history | sort -u | wc -l)" 8
check_is "and no value is written twice" "$(awk '$4 == "put" { print $6 }' history | sort | uniq -d)" ''
check "128 clients share it" bench -w put -n 128 --clients 128
for count in 0 129 100-103; do
	check "--clients $count is refused" exits 2 'from 1 to 128.*--keys' bench --clients $count
done
check "so is one socket for them" exits 2 'one-socket needs --keys' bench --clients 2 --one-socket
done_testing
