#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# One process floods the cluster, first as an unknown sender without keys and then as a faulty
# replica with keys. Correct clients must make progress. Their throughput is printed, but not
# checked.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need udp-fuzz evil-replica pbft-bench
diag "SEED=$SEED"
make_net 4
add_host s
make_conf 4 CheckpointInterval=16 Window=64 Timeout=2s
start_cluster k k k k

# measure NAME: run correct clients for three seconds, and set $done to the number of their
# operations
measure()
{
	start_bench "$1" 100-101 -s 3 -d 4
	history_suite "$1"
	done=$(grep -vc '^#' "$T/$1.history")
}

share()
{
	diag "$1: $done operations, $((100 * done / quiet)) percent of the $quiet without"
}

measure quiet
quiet=$done

background outsider ip netns exec "${NS}s" udp-fuzz --cluster "$CONF" --garbage --count 0 --seed "$SEED"
outsider=$PID
check "an unknown sender's datagrams arrive" wait_field 1 drop_mac -ge 1000
measure outsider
share "an unknown sender's flood"
[ "$done" -gt 0 ]
ok $? "there is progress under an unknown sender's flood"
end "$outsider"
diag "$(grep datagrams "$T/outsider.log")"

in_ns 3 pbftctl del "$NAME"
end "$(daemon_pid 3)"
TRAITS=flood
before=$(field 1 rx_packets)
check "a Byzantine replica starts in place of replica 3" start_evil 3
check "the Byzantine replica's datagrams arrive" wait_field 1 rx_packets -ge $((before + 2000))
measure faulty-peer
share "a faulty peer's flood"
[ "$done" -gt 0 ]
ok $? "there is progress under a faulty peer's flood"
end "$(daemon_pid 3)"
diag "$(grep 'attacks flood' "$T/evil-3.log")"

check "no replica stopped" running 0 1 2
agree_suite 0 1 2
