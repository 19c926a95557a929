#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Simulates fragmented memory by limiting atomic allocations to 32 kB. Long messages must still
# be delivered. Needs kprobes: see ../failsites/failsites.c.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
. "$(dirname "$0")/../../lib-fail.sh"

some_failed()
{
	read -r times <$FAIL/fragmented && diag "$times allocations were too long" &&
		[ "$times" -gt 0 ]
}

need rmmod pbftctl pbftd pbft-kv
need_failsites
need_module
make_net 4
make_conf 4 CheckpointInterval=8 Window=16
start_cluster k k k k
records "$T/long.rec" 1 40 50000
echo 32768 >$FAIL/longest
check "2 MB of long records are stored while memory is fragmented" kv load "$T/long.rec"
check "some allocations have failed because of the fragmentation" some_failed
check "every record is there" kv verify "$T/long.rec"
check "no replica has stopped" running 0 1 2 3
agree_suite 0 1 2 3
cleanup
check "the module is unloaded: nothing of it is in use" wait_until rmmod pbft
