#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# check-kernels.sh [TEST...]: test the module on kernels other than the default one. With --versions,
# only print their versions.
#
# Builds pbft.ko for the newest kernel that apt knows, and for the newest with
# PREEMPT_RT, with W=1 and without a warning, and runs a short set of the functional
# tests in a VM that boots it. KERNELS="VERSION..." names other kernels, whose headers are
# installed. Prints TAP.

set -u
cd "$(dirname "$0")/../.." || exit 1
B=${B:-build}
tests=${*:-basic old_settings refusals config_roundtrip ipv6 null_service rotate_key encrypt}
log=$B/check/other-kernels
. selftests/tap.sh
mkdir -p "$log"

# Print the highest version of each flavour on which a metapackage linux-headers-[X.Y-]FLAVOUR-amd64
# depends. That includes backports, if apt has them as a source.
newest()
{
	local flavour
	for flavour in cloud rt; do
		apt-cache pkgnames linux-headers- 2>/dev/null |
			grep -xE "linux-headers-([0-9]+\.[0-9]+-)?$flavour-amd64" | xargs -r apt-cache show |
			sed -n 's/^Depends:.*linux-headers-\([^ ,]*\).*/\1/p' | sort -V | tail -n 1
	done
}

# have_headers VERSION: succeed if the headers of this kernel are installed.
have_headers()
{
	[ -e "/lib/modules/$1/build/Makefile" ]
}

# have_image VERSION: succeed if the image of this kernel has been unpacked for the VMs.
have_image()
{
	[ -r "${VM_DIR:-$B/vm}/kernels/$1/boot/vmlinuz-$1" ]
}

# Set $kernels to the versions to test. If one must be downloaded, update apt's package lists first,
# because they may be stale.
choose()
{
	kernels=${KERNELS:-$(newest)}
	for ver in $kernels; do
		have_headers "$ver" && have_image "$ver" || kernels=
	done
	[ -z "$kernels" ] || return 0
	[ "$(id -u)" -ne 0 ] || timeout 600 apt-get -qq update
	kernels=${KERNELS:-$(newest)}
	[ -n "$kernels" ]
}

# headers VERSION: install the headers of this kernel if they are missing.
headers()
{
	! have_headers "$1" || return 0
	if [ "$(id -u)" -ne 0 ]; then
		echo "missing linux-headers-$1: install it as root"
		return 1
	fi
	DEBIAN_FRONTEND=noninteractive timeout 900 apt-get -q -y --no-install-recommends \
		install "linux-headers-$1"
}

# build VERSION: build the module from scratch for this kernel, with W=1.
build()
{
	rm -rf "${B:?}/kmod/$1"
	make modules KVER="$1" KFLAGS=W=1 || return 1
}

# clean LOG: succeed if this build log contains no warning or error.
clean()
{
	# Ignore the warning about pahole: only BTF needs it, and the module works without BTF.
	! grep -E 'warning:|WARNING:|:[0-9]+: error' "$1" | grep -v 'BTF'
}

# run VERSION: run the kselftests on this kernel. The caller reports them all as one TAP result.
run()
{
	# shellcheck disable=SC2086 # one word a test
	KVER=$1 HEARTBEAT=${HEARTBEAT-30s} scripts/kselftest.sh $tests
}

choose >"$log/apt" 2>&1 || bail "apt knows of no other kernel (see $log/apt)"
if [ "${1-}" = --versions ]; then
	echo "$kernels"
	exit
fi
for ver in $kernels; do
	headers "$ver" >"$log/$ver.headers" 2>&1
	ok $? "$ver: headers" "$log/$ver.headers" || continue
	scripts/vm/fetch-kernel "$ver" >"$log/$ver.image" 2>&1
	ok $? "$ver: image" "$log/$ver.image" || continue
	build "$ver" >"$log/$ver.build" 2>&1 && clean "$log/$ver.build" >/dev/null
	ok $? "$ver: pbft.ko is built without warnings" "$log/$ver.build" || continue
	run "$ver" >"$log/$ver.tests" 2>&1
	ok $? "$ver: $tests" "$log/$ver.tests"
	sed -n 's/^# \([a-z_0-9]*: .* after .*\)/# \1/p' "$log/$ver.tests"
done
done_testing
