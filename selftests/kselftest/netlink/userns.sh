#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Netlink commands in user namespaces; the checks are in nl-userns.c. An instance's memory must
# be charged to the control group that has asked for it.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need nl-userns
need_module
add_netns 0
run_tap in_ns 0 nl-userns

charged()
{
	kb=$(($(cat "$GROUP/$NS/memory.current") / 1024))
	echo "$kb KB"
	test $kb "$1" 1024
}

ip -n "${NS}0" addr add "$(address 0)/24" dev lo
make_conf 4 Window=1024
GROUP=$T/cgroup
mkdir "$GROUP"
mount -t cgroup2 none "$GROUP" || bail "no cgroups"
echo +memory >"$GROUP/cgroup.subtree_control"
mkdir "$GROUP/$NS"
check "an instance is configured" kernel_setconf 0
# shellcheck disable=SC2016 # the inner shell's
check "a process in a cgroup brings the instance up" \
	in_ns 0 sh -c 'echo $$ >"$1/cgroup.procs" && exec pbftctl up "$2" --journal-mode none' \
		sh "$GROUP/$NS" "$NAME"
check "the cgroup is charged for the instance's memory" charged -gt
in_ns 0 pbftctl del "$NAME"
check "the cgroup's charge ends when the instance is deleted" wait_until charged -lt
