# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash disable=SC2154 # lib.sh sources this file
# lib-log.sh: the part of the kernel's log that belongs to a test, and the warnings in it.

splat='WARNING:|BUG:|Oops|KASAN|KFENCE|UBSAN|Kernel panic|general protection|nable to handle|INFO: (rcu|task|trying to register|possible|inconsistent|lockdep|suspicious)|detected .*stall|possible .*deadlock|suspicious RCU|refcount_t:|list_(add|del) corruption|scheduling while atomic|sleeping function|unregister_netdevice: waiting|memory leak|unreferenced object|ODEBUG:|leaked reference|Call Trace'
# KCSAN reports that match this pattern are ignored: they involve only the kernel itself or its
# bridge module.
not_ours='KCSAN: \([^[]\|\[bridge]\)*$'
log_mark=

# Remember the last line of the log. That is ours, unless the kernel ignores writes to its log.
mark_kernel_log()
{
	echo "selftest $$ ${0##*/} begins" 2>/dev/null >/dev/kmsg
	log_mark=$(dmesg | tail -n 1)
}

# Print the log since the mark. If newer lines have displaced the mark, that is all of it.
kernel_log()
{
	dmesg | MARK=$log_mark awk '
		$0 == ENVIRON["MARK"] && !found++ { n = 0; next }
		{ lines[++n] = $0 }
		END { for (i = 1; i <= n; i++) print lines[i] }'
}

kernel_logged() { kernel_log | grep -q -e "$1"; }

# Fail the test if the kernel has warned since the mark.
judge_kernel_log()
{
	[ -n "$log_mark" ] || return 0
	kernel_log | grep -E "$splat" | grep -v "$not_ours" | head -n 20 >"$T/warnings"
	[ ! -s "$T/warnings" ] || ok 1 "the kernel has not warned" "$T/warnings"
}
