#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests the service mvcc on three kernel replicas and one in userspace. The long polls of a watch
# pass through the module and its read cache, the daemons let leases expire, and a watch outlives
# the primary.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

PBFTD_OPTIONS="--service mvcc"

watched()
{
	grep -q "$1" "$T/watch.log"
}

# Succeed if the watch has polled twice without any operation being ordered. The caller retries,
# because on a busy machine a poll may fall back to being ordered.
polls_outside_the_log()
{
	ordered=$(counter 1 ops) polls=$(counter 1 reads)
	wait_until has_polled $((polls + 2)) && [ "$(counter 1 ops)" -eq "$ordered" ]
}

has_polled()
{
	[ "$(counter 1 reads)" -ge "$1" ]
}

# Succeed if the cache answers a range of the key a, with the revision that the daemon would give.
range_is_cached()
{
	kv put other 1 && wait_until agree head 1 3 || return
	had=$(counter 1 reads_cached)
	kv --json range a >"$T/cached" && [ "$(counter 1 reads_cached)" -gt "$had" ] &&
		kv --json range a b | cmp - "$T/cached"
}

make_net 4
make_conf 4 ReadOnly=yes CheckpointInterval=8 Window=32
start_cluster k k u k
check "a value is stored" kv put a 1
background watch ip netns exec "${NS}c" pbft-kv -c "$CONF" -k "$KEYS/client-101.key" -t 0 \
	watch '' --prefix --rev 2
check "a watch gets the earlier event" wait_until watched '^2.put.a.1$'
check "an idle watch adds no operation to the log" retry "$WAIT_MAX" polls_outside_the_log
check_is "the cache does not answer the polls of a watch" "$(counter 1 reads_cached)" 0
check_is "a get returns the value, with and without --rev" "$(kv get a --rev 2) $(kv get a)" "1 1"
check "the key is overwritten" kv put a 2
check_is "a get returns the new value, not the cached one" "$(kv get a)" 2

head -c 200000 /dev/urandom >"$T/large"
check "a large value is stored" kv put large --file "$T/large"
kv get -0 large >"$T/back"
check "the large value is read back" cmp "$T/large" "$T/back"

lease=$(kv lease grant 600)
check "a key is stored with a lease" kv put leased 1 --lease "$lease"
short=$(kv lease grant 2)
crash 0
check "the short lease expires without the primary" \
	wait_until eval "! kv lease list | grep -q $short"
check "the long lease is revoked" kv lease revoke "$lease"
check "the watch sees the deletion of the revoked lease's key" \
	wait_until watched '^6.delete.leased$'
check_is "the watch has missed no revision" "$(cut -f 1 "$T/watch.log" | xargs)" "2 3 4 5 6"

kv range a >/dev/null
check "a range of one key stays cached when another key is written" wait_until range_is_cached
start_bench ranges 102-103 -n 300 --read-percent 85 --mvcc
history_suite ranges
