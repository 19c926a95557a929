#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A kernel primary whose datagrams are late, but far within Timeout, must be replaced.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

logged() { kernel_log | grep "instance $NAME: replacing the slow proposer of view [0-9]*, replica $1:"; }
diagnosed() { in_ns $witness pbftctl doctor "$NAME" | grep "Replica $1 was replaced as a slow proposer"; }

make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=10s ReadOnly=yes Encrypt=yes
start_cluster k k k k

start_long_load one 100 600
check "load is under way" wait_until acked_reach one 50
find_primary 2
slow=$PRIMARY witness=$(((PRIMARY + 2) % 4))
check "the primary's datagrams are delayed" in_ns "$slow" tc qdisc add dev eth0 root netem delay 2s
check "the backups replace it" wait_view $witness $((VIEW + 1))
check "the counter shows that its slowness was the reason" wait_field $witness slow_proposers -ge 1
check "the kernel's log names it" wait_until logged "$slow"
check "so does a daemon's" wait_until grep -q "slow proposer of view [0-9]*, replica $slow:" "$T"/pbftd-*.log
in_ns "$slow" tc qdisc del dev eth0 root
check "doctor names it" wait_until diagnosed "$slow"
check "the load ends without an error" end_long_load one
check "every record is there" kv_as 101 verify "$T/one.rec"
