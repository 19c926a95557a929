#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The link between the primary and one backup is lost. For more than a log window that backup
# must get the primary's messages through the others, without a view change. The load comes from
# one client only, because a faster one would make the backup fetch states instead.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
# The timeout is long, so that a slow machine causes no view change.
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s
start_cluster k k k k
start_load one 100 300

lost_link()
{
	in_ns 0 ip route add blackhole "$(address 1)/32" &&
		in_ns 1 ip route add blackhole "$(address 0)/32"
}

check "load is under way" wait_until acked_reach one 20
check "the primary and one backup cannot reach each other" lost_link
check "a load longer than the log window completes without the link" wait_load
check "the backup that cannot reach the primary keeps up" \
	wait_field 1 last_exec -ge "$(field 2 last_exec)"
for id in 0 1 2 3; do
	check_is "replica $id is in the view where it began" \
		"$(fields "$id" view pending view_changes)" "0 false 0"
done
in_ns 0 ip route flush type blackhole
in_ns 1 ip route flush type blackhole
check "no replica stopped" running 0 1 2 3
agree_suite 0 1 2 3
