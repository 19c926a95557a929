#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The operations of cluster version 5 on four kernel replicas: a list and a lagging watch of 3 MB,
# and many leases and watches at once. The replies pass a lossy link, or a queue that is shorter
# than one of them.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

PBFTD_OPTIONS="--service mvcc"
KEY_COUNT=750 CROWD=500

# shape PARAMETER...: apply netem to all that the clients receive. The tbf before it splits a GSO
# packet, which netem would otherwise count and drop as a whole.
shape()
{
	in_ns b tc qdisc del dev vc root 2>/dev/null
	in_ns b tc qdisc add dev vc root handle 1: tbf rate 100mbit burst 2k limit 1m &&
		in_ns b tc qdisc add dev vc parent 1:1 netem "$@"
}

has_dropped()
{
	in_ns b tc -s qdisc show dev vc | grep 'dropped [1-9]'
}

# prints_records COMMAND...: succeed if the last two fields of pbft-kv's lines are the records
prints_records()
{
	kv "$@" >"$T/printed" &&
		awk -F '\t' '{ print $(NF - 1) "\t" $NF }' "$T/printed" | cmp - "$T/records"
}

# behind TEXT PARAMETER...: list and watch behind this netem
behind()
{
	link_name=$1
	shift
	check "netem is configured: $link_name" shape "$@"
	ordered=$(counter 1 ops) reads=$(counter 1 reads)
	check "$link_name: a list has every value" prints_records range key- --prefix
	check "$link_name: a watch catches up" \
		prints_records watch key- --prefix --rev 1 --count $KEY_COUNT
	ordered=$(($(counter 1 ops) - ordered)) reads=$(($(counter 1 reads) - reads))
	diag "$ordered operations were ordered, and $reads were reads"
	check "$link_name: under 5 percent of the reads are ordered" [ $((ordered * 20)) -lt $reads ]
	check "$link_name: datagrams were dropped" has_dropped
}

need tc mvcc-crowd
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=8s
start_cluster k k k k
for id in 0 1 2 3; do
	wait_until daemon_logged $id 'cluster version is now' || bail "the version does not rise"
done
# Each value differs from the others throughout, so that a misplaced part shows.
awk -v count=$KEY_COUNT 'BEGIN {
	for (i = 1000; i < 1000 + count; i++) {
		for (value = i "."; length(value) < 4000; value = value length(value) value);
		printf "key-%d\t%s\n", i, substr(value, 1, i % 10 ? 4400 : 100)
	}
}' >"$T/records"
check "the records are stored" kv load "$T/records"
wait_until agree head 0 1 2 3

behind "2 percent lost" delay 2ms loss 2%
behind "a queue of 24 datagrams" delay 2ms limit 24

awk 'BEGIN { for (i = 10000; i < 12000; i++) printf "small-%d\t%0100d\n", i, i }' >"$T/records"
check "small records are stored" kv load "$T/records"
check "a list of them, whose pages are read at once, has every value" prints_records range small- --prefix

check "netem is configured for the leases" shape delay 10ms loss 2%
reads=$(counter 1 reads)
check "$CROWD leases and watches each get their own results" \
	in_ns c timeout "$WAIT_MAX" mvcc-crowd "$CONF" 101 "$KEYS/client-101.key" $CROWD
reads=$(($(counter 1 reads) - reads))
diag "$reads reads"
check "the watches share their reads" [ $reads -lt $((CROWD / 2)) ]
in_ns b tc qdisc del dev vc root
check "no replica stopped" running 0 1 2 3
agree_suite 0 1 2 3
