#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The primary is cut off under load. The others must continue, and keep every acknowledged record.
# Then it comes back, and the same happens to the next primary.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=500ms
start_cluster k k k k

start_long_load one 100 600
check "load is under way" wait_until acked_reach one 50
in_ns 0 ip link set eth0 down
check "the load is still running when the primary is cut off" alive "$LOAD"
check "a backup enters a later view" wait_view 1 1
wait_view 2 1
wait_view 3 1
check "the load ends without an error" end_long_load one
check_is "every record is acknowledged" "$(acked one)" "$(wc -l <"$T/one.rec")"
check "all records survive the view change" kv_as 101 verify "$T/one.rec"
agree_suite 1 2 3

in_ns 0 ip link set eth0 up
[ "$FAMILY" = 4 ] || in_ns 0 ip addr add "$(address 0)/64" dev eth0 nodad
check "the former primary joins the new view" wait_view 0 1
check "the former primary catches up" agree head 0 1 2 3

find_primary 2
primary=$PRIMARY view=$VIEW
start_long_load two 102 300
check "a second load is under way" wait_until acked_reach two 30
in_ns "$primary" ip link set eth0 down
other=$(((primary + 1) % 4))
check "a backup enters a later view when the next primary is cut off" \
	wait_view "$other" $((view + 1))
check "the load ends without an error" end_long_load two
check "all records survive the second view change" kv_as 101 verify "$T/two.rec"
