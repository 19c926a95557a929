#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# check.sh FLAVOUR [TEST...]: run the tests on a debug kernel (see build.sh).
#
# The first part proves that each detector works, by planting one bug per boot. The second runs
# the functional tests, all or those named, and the kernel must report nothing. The flavour
# debug also checks for leaks after the module is unloaded; by default it runs a set of tests
# that reaches every allocation site. Prints TAP. PLANT=only runs only the first part, and
# PLANT=no omits it. KSELFTESTS=no omits the functional tests, except for the check for leaks.

set -u
cd "$(dirname "$0")/../.." || exit 1
flavour=${1:?usage: scripts/kernels/check.sh FLAVOUR [TEST...]}
shift
here=scripts/kernels
B=${B:-build}
. selftests/tap.sh
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
trap 'exit 1' HUP INT TERM

# Print the bugs that a flavour must detect, each with a regular expression for its report.
bugs()
{
	local kasan='use-after-free	BUG: KASAN: (slab-)?use-after-free in use_after_free
lock-inversion	WARNING: possible circular locking dependency
rcu-unprotected	WARNING: suspicious RCU usage
refcount-from-zero	refcount_t: addition on 0'
	local leak='leak	not ok .* nothing leaked: [0-9]+ objects'
	local objects='shift-too-far	UBSAN: shift-out-of-bounds in .*plant\.c
free-live-timer	ODEBUG: free active'
	local atomic='sleep-in-atomic	BUG: (sleeping function called from invalid context|scheduling while atomic)'

	case $flavour in
	debug) echo "$kasan"; echo "$objects"; echo "$atomic"; echo "$leak" ;;
	lite) echo "$kasan"; echo "$atomic" ;;
	uml) echo "$kasan"; echo "$objects" ;;
	kcsan) echo 'data-race	BUG: KCSAN: data-race in count_up' ;;
	esac
}

build()
{
	make -s debug-kernel FLAVOUR="$flavour" && make -s debug-modules FLAVOUR="$flavour"
} >"$tmp/build" 2>&1

# The bug must be reported, and the VM must exit with a failure status.
detects()	# BUG REPORT
{
	local cmd="insmod /plant.ko bug=$1" want=120 status
	# The kernel does not report leaks by itself, so scan for them.
	[ "$1" != leak ] || { want=1; cmd="$cmd && rmmod plant && leak-check"; }
	scripts/vm/vm run --kernel "$version" --smp "$cpus" --mem 1024 --timeout 400 \
		--file "$B/kmod/$version/plant/plant.ko:/plant.ko" -- sh -c "$cmd" \
		>"$tmp/out" 2>&1 </dev/null
	status=$?
	[ $status -eq $want ] || echo "exit status $status of the VM, wanted $want"
	grep -qE "$2" "$tmp/out" || echo "no report that matches: $2"
	[ $status -eq $want ] && grep -qE "$2" "$tmp/out"
}

plant()
{
	local bug report
	while IFS=$'\t' read -r bug report <&3; do
		detects "$bug" "$report" >"$tmp/why"
		ok $? "$flavour: the kernel reports $bug"
		[ -s "$tmp/why" ] && { cat "$tmp/why"; tail -n 40 "$tmp/out"; } | sed 's/^/# /'
	done 3< <(bugs)
	print_plan
}

build || { tail -n 20 "$tmp/build" | sed 's/^/# /'; bail "no kernel or module: $flavour"; }
version=$($here/build.sh --version "$flavour") || exit 1
cpus=2
[ "$flavour" != uml ] || cpus=1

[ "${PLANT:-}" = no ] || plant
bad=$tap_failed
[ "${PLANT:-}" = only ] && exit $bad
export FLAVOUR=$flavour
if [ $# -gt 0 ]; then
	LEAKS=yes scripts/kselftest.sh "$@" || bad=1
else
	# User Mode Linux has one CPU. The other flavours need theirs to run in parallel.
	several=''
	[ "$flavour" != uml ] || several=-j
	[ "${KSELFTESTS-}" = no ] || scripts/kselftest.sh $several || bad=1
	[ "$flavour" != debug ] || LEAKS=yes scripts/kselftest.sh config_roundtrip \
		fail_module fail_sites ipv6 null_service || bad=1
fi
exit $bad
