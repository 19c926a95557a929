#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# Hangs guests, and checks that each way to end them leaves a report. Prints TAP.
# shellcheck disable=SC2016,SC2317 # the guest expands its commands; functions are called by name

here=$(cd "$(dirname "$0")" && pwd)
tmp=$(mktemp -d)
export VM_CLUSTER=hangs-$$ VM_HANGS=$tmp/hangs
clusters=${VM_DIR:-$here/../../build/vm}/cluster
# shellcheck source=selftests/tap.sh
. "$here/../../selftests/tap.sh"
tap_log=$tmp/log tap_longest_pause=50
vm=$here/vm

finish()
{
	"$vm" down
	rm -rf "$tmp" "${clusters:?}/$VM_CLUSTER" "${clusters:?}/$VM_CLUSTER.lock"
}
trap finish EXIT
trap 'exit 1' HUP INT TERM

# After this command, a task waits uninterruptibly for a frozen file system.
block='fsfreeze --freeze /var/lib/pbft; touch /var/lib/pbft/x &
	until grep -q "^State:.D" /proc/$!/status; do sleep 0.1; done'
# This one masks the console's interrupt in the I/O APIC, so that the kernel cannot notice SysRq.
deafen='devmem 0xfec00000 32 0x18; devmem 0xfec00010 32 0x10000'

# reported FILE PATTERN...: the file must name a report that has registers, and matches each pattern.
reported()
{
	local pattern report
	cat "$1"
	report=$(grep -o "$tmp/[^ ]*\.txt" "$1" | tail -n 1)
	shift
	for pattern in 'CPU#0' '[ER]IP=' "$@"; do
		grep -q -e "$pattern" "$report" || { echo "the report lacks $pattern"; return 1; }
	done
}

# The report must also have the three lists, with the blocked task among the blocked ones.
has_stacks()
{
	reported "$@" 'sysrq: Show backtrace' 'sysrq: Show State' 'task:kthreadd' &&
		sed -n '/sysrq: Show Blocked/,/sysrq: Show State/p' "$tmp"/*hangs/*.txt |
		grep 'task:touch *state:D'
}

fresh() { rm -rf "$tmp"/*hangs && "$@"; }

# The guest may not even have booted by then, so only its registers are certain.
times_out()
{
	"$vm" run --timeout 8 -- sleep 1000 2>"$tmp/said"
	[ $? = 124 ] && reported "$tmp/said"
}

# over_limit COMMAND...: run it as scripts/check.py does, and let its time end once it says "stuck".
over_limit()
{
	PYTHONPATH=$here/.. python3 -B - "$tmp" "$@" <<'END'
import sys, time
from pathlib import Path
from checklib import runner
tests = runner.Runner(Path(sys.argv[1]))
run = tests._start(runner.Test("hung", sys.argv[2:]))
while not tests._has_ended(run):
    if "stuck" in run.log.read_text():
        run.test.limit = 0
    time.sleep(0.1)
END
}

# The test discards the messages of the VM runner, and its log must still name the report.
stopped_run()
{
	over_limit sh -c '"$@" 2>/dev/null; exit' sh "$vm" run --smp 2 --disk 16 --timeout 1000 -- \
		sh -c "$block; echo stuck; wait" && has_stacks "$tmp/hung.log" 'CPU#1'
}

deaf_run()
{
	over_limit "$vm" run --append iomem=relaxed --timeout 1000 -- \
		sh -c "$deafen; echo stuck; sleep 1000" &&
		reported "$tmp/hung.log" 'has not answered SysRq' 'NMI: Not continuing' 'Call Trace'
}

panicked_exec()
{
	"$vm" exec r1 -n -- sh -c 'echo 0 >/proc/sys/kernel/panic' || return
	"$vm" exec r1 -n --timeout 5 -- sh -c 'echo c >/proc/sysrq-trigger' 2>"$tmp/said"
	[ $? = 124 ] && reported "$tmp/said"
}

# The agent of r0 stops answering, because its control group is frozen. That needs no reply.
hung_cluster_ends()
{
	"$vm" kill r1
	"$vm" exec r0 -n -- sh -c "($block) >/dev/null 2>&1" || return
	"$vm" exec r0 -n --timeout 1000 -- sh -c 'mkdir /tmp/cg && mount -t cgroup2 none /tmp/cg &&
		mkdir /tmp/cg/ice && echo 1 >/tmp/cg/ice/cgroup.freeze &&
		echo $PPID >/tmp/cg/ice/cgroup.procs && echo "<3>stuck" >/dev/kmsg; sleep 1000' &
	within 240 grep -q stuck "$clusters/$VM_CLUSTER/r0.console"
	"$vm" down 2>"$tmp/said"
	wait
	has_stacks "$tmp/said"
}

complainers() { "$vm" splats | cut -d: -f1 | sort -u; }

echo "TAP version 13"

check "run: its timeout saves the registers" fresh times_out
check "run: the limit of a test saves each processor's registers, and the stacks" fresh stopped_run
check "run: a kernel that does not notice SysRq gets an NMI" fresh deaf_run
check "up: two guests" "$vm" up 2 --disk 16 --timeout 600
check "exec: a guest that has stopped is examined" fresh panicked_exec
check "down: a guest that does not answer is examined" fresh hung_cluster_ends
check "the panic is a complaint, but the stacks in a report are none" test "$(complainers)" = r1

print_plan
[ "$tap_failed" -eq 0 ]
