# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash disable=SC2154 # beside lib.sh
# lib-fail.sh: allocation failures on demand. Source it after lib.sh. It uses either the
# kernel's fault injection, where available (see scripts/kernels), or kprobes that fail each of
# the module's allocation sites once (see kselftest/failsites).

debug=/sys/kernel/debug

# control ATTRIBUTE VALUE: set an attribute of the kernel's slab and page fault injectors
control()
{
	for injector in failslab fail_page_alloc; do
		echo "$2" >$debug/$injector/"$1" || bail "$injector has no $1"
	done
}

# need_injection: configure the injectors so that only allocations selected by fail-nth fail,
# including those that may sleep
need_injection()
{
	if [ ! -d $debug/failslab ] || [ ! -d $debug/fail_page_alloc ] ||
	   [ ! -e /proc/self/fail-nth ]; then
		skip "failing allocations" "this kernel has no fault injection"
		exit 0
	fi
	control verbose 0
	control probability 0
	control task-filter N
	control ignore-gfp-wait N 2>/dev/null
	echo 0 >$debug/fail_page_alloc/min-order
}

# ---- failing each allocation site of the module once, by kprobes -----------------------

FAIL=$debug/failsites

end_failsites()
{
	code=$?
	rmmod failsites 2>/dev/null
	(exit $code)
	finish
}

# Build and load failsites. Installed tests have only its source, because they may meet any kernel.
build_failsites()
{
	headers=/lib/modules/$(uname -r)/build
	[ -d "$headers" ] || skip_rest "there is no module failsites, and no headers to build it with"
	need make
	cp -r "$LIB_DIR/kselftest/failsites" "$T"
	make -C "$headers" M="$T/failsites" modules >"$T/failsites.log" 2>&1 ||
		bail "the module failsites does not build"
	LC_ALL=C insmod "$T/failsites/failsites.ko" 2>"$T/failsites.log" && return
	! grep -q 'Key was rejected\|not permitted' "$T/failsites.log" ||
		skip_rest "this kernel refuses the unsigned module failsites"
	bail "the module failsites does not load"
}

# Load the module failsites, or skip the test without kprobes. Unload pbft, because failsites must
# be loaded before it.
need_failsites()
{
	if [ ! -d $debug/kprobes ]; then
		skip "failing allocations" "this kernel has no kprobes"
		exit 0
	fi
	need_unloading
	trap end_failsites EXIT
	modprobe -q failsites || build_failsites
	wait_until unload_module || bail "pbft cannot be unloaded"
}

# fail_next [WHO...]: fail the next allocation site that has not failed yet, in one of the contexts
# WHO: softirq, worker or task. Without arguments, stop failing allocations.
fail_next()
{
	echo "$*" >$FAIL/fail
}

# fail_all N [WHO...]: from now on fail each new allocation site in these contexts once, and let N
# allocations succeed after each failure
fail_all()
{
	echo "$*" >$FAIL/fail
}

# places: print the number of allocation sites that have failed
places()
{
	wc -l <$FAIL/failed
}

has_failed()
{
	! read -r _ <$FAIL/fail
}

# each_fails WHO UNDO COMMAND...: repeat the command until every allocation site that it reaches in
# the context WHO has failed once. Each run must either report a lack of memory or succeed. The
# command UNDO reverts a successful run.
each_fails()
{
	who=$1
	undo=$2
	shift 2
	while :; do
		fail_next "$who"
		"$@" >"$T/failed-output" 2>&1
		failed_status=$?
		has_failed || break
		if [ $failed_status -ne 0 ] && ! grep -q -i "memory" "$T/failed-output"; then
			cat "$T/failed-output"
			tail -n 1 $FAIL/failed
			return 1
		fi
		[ $failed_status -ne 0 ] || $undo || return 1
	done
	fail_next
	cat "$T/failed-output"
	return "$failed_status"
}
