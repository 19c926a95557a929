#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# What clients hold in an instance is charged to the control group that has brought it up, although
# it is allocated in softirq context. The primary is down and the timeout is long, so the requests
# stay pending.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbftctl pbft-bench
need_module
make_net 4
CLIENTS=100-139
make_conf 4 Timeout=3600s TimeoutMax=3600s
KINDS="x n n n"
GROUP=$T/cgroup

# charged OPERATOR BYTES: compare the group's memory with an operator of test(1)
charged()
{
	bytes=$(cat "$GROUP/$NS/memory.current")
	echo "$bytes bytes"
	test "$bytes" "$1" "$2"
}

mkdir "$GROUP"
mount -t cgroup2 none "$GROUP" || bail "no cgroups"
echo +memory >"$GROUP/cgroup.subtree_control"
mkdir "$GROUP/$NS"
{ start_null 2 --genesis && start_null 3 --genesis; } || bail "up 2 and 3"
kernel_setconf 1 --service null || bail "setconf 1"
# shellcheck disable=SC2016 # the inner shell's
check "a process in a cgroup brings a backup up" in_ns 1 \
	sh -c 'echo $$ >"$1/cgroup.procs" && exec pbftctl up "$2" --genesis --journal-mode none' \
	sh "$GROUP/$NS" "$NAME"
before=$(cat "$GROUP/$NS/memory.current")
# With that timeout, the clients would wait for minutes for the primary to answer their HELLO.
sed '/^Timeout/d' "$CONF" >"$T/clients.conf"
background load ip netns exec "${NS}c" pbft-bench -c "$T/clients.conf" --keys "$KEYS" \
	--clients "$CLIENTS" --warmup 0 -t "$WAIT_MAX" -w put --value-size 33000 --seconds "$WAIT_MAX"
check "forty large requests are pending" wait_field 1 pending_requests -ge 40
check "the instance counts their memory" field_is 1 memory -ge $((40 << 16))
# The kernel charges a group in advance, by 256 KiB for each CPU.
if uname -v | grep -q PREEMPT_RT; then
	check "on PREEMPT_RT the cgroup is not charged for them" charged -lt $((before + (16 << 16)))
else
	check "the cgroup is charged for them" charged -gt $((before + (16 << 16)))
fi
in_ns 1 pbftctl del "$NAME"
check "the charge ends with the instance" wait_until charged -lt "$before"
