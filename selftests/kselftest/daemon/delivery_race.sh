#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A daemon without a ring gets its batches from two senders, the softirq and a work item, and must
# get each from only one. Reads keep the work item running while one client writes.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

start_daemon()
{
	run_daemon "$1" pbftd --no-ring --db "$T/$NAME-db$1"
}

need pbft-bench check-history
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 ReadOnly=yes
start_cluster k k k k
start_bench load 100-103 -s 3600 --key-space 100000 --read-percent 70 --value-size 8000
check "the replicas execute many batches before they commit" wait_field 1 tentative -ge 400
kill -INT "$BENCH"
history_suite load
check "no replica stopped" running 0 1 2 3
agree_suite 0 1 2 3
check "the softirq has sent messages to the daemon" field_is 1 daemon_direct -gt 0
check "and so has the work item" field_is 1 daemon_messages -gt "$(field 1 daemon_direct)"
