#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Up to one datagram in five is lost, duplicated, delayed or reordered. The cluster may only get
# slower.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need tc pbft-bench check-history
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=1s StatusInterval=50ms
start_cluster k k k k

# netem PARAMETER...: apply these netem parameters to all packets that replicas and clients send
netem()
{
	for host in 0 1 2 3 c; do
		in_ns $host tc qdisc replace dev eth0 root netem "$@" || return 1
	done
}

under()
{
	label=$1
	shift
	check "netem is configured: $label" netem "$@"
	start_bench "load$faults" 100-101 -n 100 -d 4
	history_suite "load$faults"
	faults=$((faults + 1))
}

faults=1
under "5 percent lost" loss 5%
under "20 percent lost" loss 20%
under "20 percent duplicated" duplicate 20%
under "20 percent reordered" delay 4ms reorder 20% 50%
under "loss, duplication and reordering" delay 2ms 2ms loss 10% duplicate 10% reorder 20% 50%
check "netem has dropped packets" \
	sh -c "ip netns exec ${NS}1 tc -s qdisc show dev eth0 | grep -q 'dropped [1-9]'"
for host in 0 1 2 3 c; do
	in_ns $host tc qdisc del dev eth0 root
done
check "no replica stopped" running 0 1 2 3
agree_suite 0 1 2 3
