#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Votes of batches that overlap share packets, unless the module's offload is off.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../lib.sh"

need pbft-bench check-history
OFFLOAD=/sys/module/pbft/parameters/offload

# Datagrams of replica 2, less the packets that its interface has sent. Those have ARP among them.
saved()
{
	echo $(($(counter 2 tx_packets) - $(in_ns 2 cat /sys/class/net/eth0/statistics/tx_packets)))
}

# load NAME: SAVED is what saved() has risen by
load()
{
	SAVED=$(saved)
	start_bench "$1" 100-103 -n 400 -d 4
	history_suite "$1"
	SAVED=$(($(saved) - SAVED))
}

make_net 4
# batches overlap only in a network that takes time
for id in 0 1 2 3; do
	in_ns $id tc qdisc add dev eth0 root netem delay 5ms || bail "packets cannot be delayed"
done
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s Heartbeat=60s
start_cluster k u k k

load shared
check "votes have shared packets" [ "$SAVED" -gt 30 ]
echo N >$OFFLOAD
load alone
echo Y >$OFFLOAD
check "none have without offload" [ "$SAVED" -le 0 ]
check_is "no datagram was cut in the wrong place" "$(fields 0 drop_magic drop_length drop_mac)" "0 0 0"
agree_suite 0 1 2 3
