#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Links with an MTU of 1280 and of 9000 bytes, each with the largest datagrams that fit. Large
# values and view changes both need many fragments.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

set_mtu()
{
	ip -n "${NS}b" link set br0 mtu "$1"
	for host in 0 1 2 3 c; do
		ip -n "${NS}b" link set "v$host" mtu "$1" &&
			in_ns $host ip link set eth0 mtu "$1" || return 1
	done
}

# with FAMILY LINK MTU: test a cluster on IP version FAMILY, with a link MTU of LINK bytes and the
# setting Mtu=MTU
with()
{
	FAMILY=$1 NAME=ip$1
	label="IPv$1, $2 bytes"
	make_net 4
	check "$label: the MTU of the links is set" set_mtu "$2"
	make_conf 4 CheckpointInterval=16 Window=64 Timeout=1s "Mtu=$3"
	start_cluster k k k k
	big=$(seq 1 9000 | tr '\n' ' ')
	check "$label: a value of ${#big} bytes is stored" kv put big "$big"
	[ "$(kv get big)" = "$big" ]
	ok $? "$label: the large value is read back"
	records "$T/one.rec" 1 60
	check "$label: records are stored" kv load "$T/one.rec"
	in_ns 0 ip link set eth0 down
	check "$label: a put succeeds after the primary is cut off" kv put after one
	[ "$(kv get big)" = "$big" ]
	ok $? "$label: the large value survives the view change"
	for id in 1 2 3; do
		check_is "$label: replica $id dropped nothing for its length" \
			"$(field $id drop_length)" 0
	done
	agree_suite 1 2 3
	cleanup
}

# A datagram longer than Mtu must be dropped even where the module does not copy it. That is so over
# IPv6 and veth, where the payload is linear and aligned.
oversized()
{
	FAMILY=6 NAME=oversized
	make_net 4
	check "oversized: the MTU of the links is set" set_mtu 9000
	make_conf 4 Mtu=1400
	start_cluster n n n n
	check "a datagram above Mtu is dropped" wait_until is_dropped
	check_is "the oversized datagram is dropped before its header is read" \
		"$(field 0 drop_magic)" 0
	cleanup
}

# The health monitor's probe must be one datagram of Mtu bytes, also with encryption. With its
# headers that has 1428 bytes, and a veth device lets four more than its MTU pass.
narrow_path()
{
	FAMILY=4 NAME=narrow
	make_net 4
	make_conf 4 Mtu=1400
	ip -n "${NS}b" link set v3 mtu 1423
	start_cluster n n n n
	check "doctor reports a path that drops only the longest datagrams" wait_until reports_large
	cleanup
}

reports_large()
{
	in_ns 0 pbftctl doctor --time 1 |
		grep 'Large datagrams from replicas 0, 1 and 2 do not reach replica 3'
}

is_dropped()
{
	in_ns c bash -c "dd if=/dev/zero bs=2000 count=1 >/dev/udp/$(address 0)/$PORT"
	[ "$(fields 0 drop_length drop_magic)" != "0 0" ]
}

oversized
narrow_path
with 6 1280 1232
with 4 9000 8972
