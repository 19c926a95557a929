#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A kernel replica must combine datagrams into GSO packets, both votes for concurrent batches and
# the fragments of a long message, unless the module parameter offload is off.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench check-history
need_idle_module "changes the parameter offload of the module"

packets()
{
	in_ns 2 cat /sys/class/net/eth0/statistics/tx_packets
}

# load NAME CLIENTS OPTION...: run a load, and set SAVED to the number of datagrams that replica 2
# has sent minus the number of packets. The result is approximate: packets are counted over a
# slightly longer time, but the last ones may still be delayed by netem.
load()
{
	SAVED=$(packets)
	SAVED=$((SAVED - $(counter 2 tx_packets)))
	start_bench "$@"
	history_suite "$1"
	SAVED=$((SAVED + $(counter 2 tx_packets)))
	SAVED=$((SAVED - $(packets)))
	diag "$1: $SAVED packets are saved"
}

make_net 4
# Add a network delay, because only then are several batches in progress at the same time.
for id in 0 1 2 3; do
	in_ns $id tc qdisc add dev eth0 root netem delay 5ms || bail "packets cannot be delayed"
done
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s Heartbeat=60s
start_cluster k u k k

echo Y >"$OFFLOAD"
load votes 100-103 -n 400 -d 4
check "votes share GSO packets" [ "$SAVED" -gt 30 ]
load fragments 100-100 -n 120 -d 1 --value-size 20000
check "the fragments of results share GSO packets" [ "$SAVED" -gt 10 ]
echo N >"$OFFLOAD"
load alone 100-103 -n 200 -d 4 --value-size 3000
check "datagrams do not share packets with offload off" [ "$SAVED" -le 5 ]
check_is "no GSO packet was segmented at a wrong offset" \
	"$(fields 0 drop_magic drop_length drop_mac)" "0 0 0"
agree_suite 0 1 2 3
