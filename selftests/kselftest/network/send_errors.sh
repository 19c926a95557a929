#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A datagram that the qdisc drops counts as an error, and not as sent.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

# One replica is enough, because it repeats its STATUS. Static neighbours keep datagrams from waiting.
suite()
{
	make_net 4
	make_conf 4 StatusInterval=20ms
	KINDS='n x x x'
	for id in 1 2 3; do
		ip -n "${NS}0" neigh replace "$(address $id)" dev eth0 lladdr 02:00:00:00:00:0$id
	done
	start_null 0 --genesis || bail "the replica does not start"
	check "IPv$FAMILY: datagrams count as sent" wait_field 0 tx_packets -gt 0
	check "IPv$FAMILY: none counts as an error" field_is 0 tx_errors = 0
	in_ns 0 tc qdisc add dev eth0 root pfifo limit 0 || bail "no qdisc"
	check "IPv$FAMILY: drops in the qdisc count as errors" wait_field 0 tx_errors -gt 0
	sent=$(counter 0 tx_packets) errors=$(counter 0 tx_errors)
	check "IPv$FAMILY: the replica keeps trying" wait_field 0 tx_errors -gt "$errors"
	check "IPv$FAMILY: those datagrams do not count as sent" field_is 0 tx_packets = "$sent"
	cleanup
	rm -rf "$KEYS"
}

need tc
need_module
WAIT_MAX=$DEADLINE
suite
FAMILY=6
suite
