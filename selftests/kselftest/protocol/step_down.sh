#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A kernel primary must hand over to the next replica on pbftctl step-down, and before it goes down.
# Timeout is a minute, so every view change here is a planned one.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s
start_cluster k k k k

start_long_load one 100 600
check "load is under way" wait_until acked_reach one 50
check "step-down succeeds on a backup" in_ns 2 pbftctl step-down "$NAME"
find_primary 2
check_is "step-down on a backup does not change the view" "$VIEW" 0
check "the primary steps down" in_ns 0 pbftctl step-down "$NAME" --timeout 30
check "the next primary goes down" in_ns 1 pbftctl down "$NAME"
check "the primary has handed over before going down" \
	in_ns 3 pbftctl wait "$NAME" --view 2 --timeout 30
check "the load ends without an error" end_long_load one
check "every record is there" kv_as 101 verify "$T/one.rec"
