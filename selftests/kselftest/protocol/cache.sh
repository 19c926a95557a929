#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The module answers a repeated READ from its cache, but only while the cached answer is valid.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history

# cached VALUE I...: succeed if a get of the key alpha returns VALUE, and each of these replicas has
# answered it from the module's cache
cached()
{
	want=$1
	shift
	before=$(for id; do counter "$id" reads_cached; done)
	[ "$(kv get alpha)" = "$want" ] || return 1
	for had in $before; do
		[ "$(counter "$1" reads_cached)" -gt "$had" ] || return 1
		shift
	done
}

# misses_once I: succeed if the next get misses replica I's cache, and a later one hits it
misses_once()
{
	had=$(counter "$1" reads_cached)
	[ "$(kv get alpha)" = two ] && [ "$(counter "$1" reads_cached)" -eq "$had" ] &&
		wait_until cached two "$1"
}

# Succeed if a client packs several gets into one READ message, and replica 0 answers all those
# READs from the module's cache.
packed_cached()
{
	had=$(counter 0 reads_cached) asked=$(counter 0 reads)
	in_ns c pbft-bench -c "$CONF" -k "$KEYS/client-100.key" -w get --key-space 4 -d 16 -n 160 \
		--warmup 0 >/dev/null || return 1
	asked=$(($(counter 0 reads) - asked))
	[ "$asked" -gt 0 ] && [ "$asked" -lt 160 ] &&
		[ $(($(counter 0 reads_cached) - had)) -eq "$asked" ]
}

# Succeed if replica 0 combines its replies to several clients that share a socket into one packet.
joined_from_cache()
{
	had=$(counter 0 tx_replies_joined)
	in_ns c pbft-bench -c "$CONF" --keys "$KEYS" --clients 100-103 --one-socket -w get \
		--key-space 1 -n 40 --warmup 0 >/dev/null &&
		[ "$(counter 0 tx_replies_joined)" -gt "$had" ]
}

# daemons SIGNAL: send the signal to the daemons of replicas 0, 1 and 2.
daemons()
{
	for id in 0 1 2; do
		kill "-$1" "$(daemon_pid $id)"
	done
}

make_net 4
make_conf 4 ReadOnly=yes CheckpointInterval=8 Window=32 Timeout=60s Heartbeat=60s
start_cluster k k k k
end "$(daemon_pid 3)"
PBFTD_OPTIONS=--no-cache start_daemon 3
check "a value is stored" kv put alpha one
check "all replicas have executed the same batches" wait_until agree head 0 1 2 3
daemons STOP
check "the first get is answered from the caches" cached one 0 1 2
daemons CONT
check "another key is written" kv put beta one
check "all replicas have executed the same batches" wait_until agree head 0 1 2 3
check "the first key is still cached after a write to another key" cached one 0 1 2
check "the packed gets of a client are answered from the caches" wait_until packed_cached
check "cached replies to clients on one socket share a packet" wait_until joined_from_cache
check "the cached key is overwritten" kv put alpha two
check_is "the next get returns the new value, not the cached one" "$(kv get alpha)" two
check "a put with --logged completes" kv put --logged gamma three
check_is "a get returns the value that was put with --logged" "$(kv get gamma)" three

check "the new value is cached" wait_until cached two 0 1 2
end "$(daemon_pid 0)"
start_daemon 0
wait_field 0 bound = true
check "all replicas have executed the same batches" wait_until agree head 0 1 2 3
check "the first read after a daemon's restart bypasses the cache" misses_once 0

start_bench mixed 100-103 -n 400 --read-percent 85
history_suite mixed
check "the key is in the cache" wait_until cached two 1
check "a recovery of replica 1 starts" in_ns 1 pbftctl recover "$NAME"
records "$T/more.rec" 1 1
recovered() { kv load "$T/more.rec" && field_is 1 recovery = "done"; }
check "the recovery of replica 1 ends" wait_until recovered
check "the first read after a recovery bypasses the cache" misses_once 1

for id in 0 1 2; do
	end "$(daemon_pid $id)"
	PBFTD_OPTIONS=--tentative start_daemon $id
done
check "all replicas have executed the same batches" wait_until agree head 0 1 2 3
had=$(counter 0 reads_cached)
start_bench tentative 100-103 -n 400 --read-percent 85
history_suite tentative
check "the cache answers reads with tentative execution on" \
	[ "$(counter 0 reads_cached)" -gt "$had" ]
check_is "no read is answered from the cache with --no-cache" "$(counter 3 reads_cached)" 0
