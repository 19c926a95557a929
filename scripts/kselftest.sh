#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Run the functional tests in a VM with two CPUs, or eight for rps, and print their TAP.
#
# usage: scripts/kselftest.sh [-j] [TEST...]
#
# -j lets scripts/check.py run each test in a VM of its own, several at a time, and prints only
# their results. HEARTBEAT is the interval at which idle replicas commit. KVER selects the kernel,
# or FLAVOUR one from scripts/kernels; the module must have been built for it. With LEAKS=yes and
# FLAVOUR=debug, a final test checks for leaks.

cd "$(dirname "$0")/.." || exit 1
if [ "${1-}" = -j ]; then
	shift
	# shellcheck disable=SC2046 # one word a test
	[ $# -gt 0 ] || set -- $(selftests/run.sh -l)
	step=kselftest
	[ -z "${FLAVOUR-}" ] || step=debug-kernel
	# shellcheck disable=SC2046 # one word a test
	exec scripts/check.py $(printf "$step-%s " "$@")
fi
limit=${KSELFTEST_TIMEOUT:-7000}
cpus=2 many_cpus=8 mem=3000 leaks=true each=1800
# Disable features that no test needs, because they are slow under emulation. Uncleared memory
# also hides fewer bugs.
append='init_on_alloc=0 audit=0 lsm=capability transparent_hugepage=never'
# Debian's kernels have neither fault injection nor KCOV. Some of those in scripts/kernels do.
skips='no fault injection\|no KCOV'
case ${FLAVOUR-} in
# kmemleak records each allocation, which costs more than all other detectors together, and is
# too slow for 31 replicas on an emulated CPU.
debug)
	mem=4096 skips='replicas take hours'
	if [ -n "${LEAKS-}" ]; then
		leaks=leak-check
	else
		append="$append kmemleak=off"
	fi
	# shellcheck disable=SC2016 # the guest looks
	most='$(grep -q QEMU /proc/cpuinfo && echo 10)'
	;;
uml) cpus=1 many_cpus=1 skips='no KCOV\|no kprobes\|no tracepoints\|no stacks\|no RPS' ;;
kcsan) skips="$skips\|no kprobes" ;;
lite) skips='no KCOV' ;;
esac
# The test quickstart.sh runs the commands on this page.
page=Documentation/operate/by-hand.rst:/Documentation/operate/by-hand.rst
# The kernels of scripts/kernels have no VRFs.
[ -z "${FLAVOUR-}" ] || skips="$skips\|no VRF"
settings="ALLOW_SKIP=\"$skips\""
if [ -n "${FLAVOUR-}" ]; then
	KVER=$(scripts/kernels/build.sh --version "$FLAVOUR") || exit 1
	export KVER
	limit=${KSELFTEST_TIMEOUT:-14000} each=3600
	settings="$settings DEADLINE=900 MOST_REPLICAS=${most-}"
	HEARTBEAT=${HEARTBEAT-60s}
fi
settings="$settings HEARTBEAT=${HEARTBEAT-3s}"
# The guest does not inherit the environment, so pass on what selftests/kselftest/README lists.
for name in SEED DEADLINE WAIT_MAX FUZZ_COUNT TEARDOWNS ROUNDS OPS TRAIT LOOPS RECORDS SAMPLES FIRST \
	EVERY FLIPS; do
	! value=$(printenv $name) || settings="$settings $name='$value'"
done
# shellcheck disable=SC2046 # one word a test
[ $# -gt 0 ] || set -- $(selftests/run.sh -l)

# Tracepoints and kprobes patch the kernel's text: see VM_ONE_THREAD in scripts/vm/README.
patching='' parallel='' others='' files=''
for test; do
	# Without these files the test ynl fails, but the others still run.
	if [ "$test" = ynl ] && tools=$(scripts/kernels/fetch-tools) &&
	   python=$(scripts/vm/python-files); then
		files="$python --dir=$tools/tools/net/ynl:/ynl
			--dir=Documentation/netlink:/Documentation/netlink
			--dir=$tools/Documentation/netlink:/Documentation/netlink"
	fi
	if [ "$test" = rps ]; then
		parallel=$test
	elif grep -qs 'need_failsites\|/sys/kernel/tracing\|mod-failnth' \
		selftests/kselftest/*/"$test.sh"; then
		patching="$patching $test"
	else
		others="$others $test"
	fi
done

in_vm()	# ONE_THREAD TESTS CPUS
{
	# shellcheck disable=SC2086 # one word an option
	[ -z "$2" ] || VM_ONE_THREAD=$1 scripts/vm/vm run --smp "$3" --mem "$mem" \
		--timeout "$limit" --append "$append" --file "$page" $files -- \
		sh -c "$settings /selftests/run.sh -t $each $2; status=\$?
			$leaks || status=1
			exit \$status"
}

in_vm "${VM_ONE_THREAD-}" "$others" $cpus
status=$?
in_vm "${VM_ONE_THREAD-}" "$parallel" $many_cpus || status=$?
in_vm yes "$patching" $cpus && exit $status
