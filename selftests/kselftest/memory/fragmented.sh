#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Simulates fragmented memory by limiting atomic allocations to one page. Long messages and
# long datagrams must still be delivered.
# Needs kprobes: see ../failsites/failsites.c.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
. "$(dirname "$0")/../../lib-fail.sh"

some_failed()
{
	read -r times <$FAIL/fragmented && diag "$times allocations were too long" &&
		[ "$times" -gt 0 ]
}

need pbftctl pbftd pbft-kv
need_failsites
need_module
echo 4096 >$FAIL/longest

# suite MTU: store records of several sizes in a new cluster with this Mtu
suite()
{
	make_net 4
	make_conf 4 CheckpointInterval=8 Window=16 Encrypt=yes Mtu="$1"
	start_cluster k k k k
	for bytes in 5000 20000 50000; do
		records "$T/long.rec" 1 12 $bytes
		check "Mtu $1: records of $bytes bytes are stored" kv load "$T/long.rec"
		check "Mtu $1: every record is there" kv verify "$T/long.rec"
	done
	check "Mtu $1: no replica has stopped" running 0 1 2 3
	agree_suite 0 1 2 3
	cleanup
	rm -rf "$KEYS" "$T/$NAME"-db*
}

suite 1400
suite 9000
check "some allocations have failed because of the fragmentation" some_failed
check "the module is unloaded: nothing of it is in use" wait_until unload_module
