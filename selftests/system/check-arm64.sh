#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# check-arm64.sh [TEST...]: cross-build for arm64, and test the result in QEMU.
#
# Unpacks Debian's arm64 libraries, tools and kernel into build/arm64/root, from the archives that
# apt uses on this machine. Builds the programs and the module against them, which must give no
# warning, and runs the kselftests TEST... in an emulated VM. Then runs the demo on one cluster with
# two x86-64 and two arm64 replicas, which needs the native build as well. Prints TAP.
#
# The steps are build, kselftests and mixed. STEPS selects some of them, as in STEPS="build mixed".
# shellcheck disable=SC2317 # check_logged calls the functions

set -u
cd "$(dirname "$0")/../.." || exit 1
B=${B:-build}
root=$(realpath -m "$B/arm64/root")
logs=$B/check/arm64
tests=${*:-basic old_settings refusals config_roundtrip ipv6 macs encrypt null_service}
. selftests/tap.sh

# Use the arm64 kernel of the same version as the native one, so that the installed
# architecture-independent headers and kbuild tools serve both.
native=$(scripts/vm/kernel-version) || exit 1
kernel=${native%amd64}arm64
cross=aarch64-linux-gnu-
packages="libc6-dev libnl-3-dev libnl-genl-3-dev liblmdb-dev libssl-dev libjson-c-dev libinih-dev
	libblkid-dev libseccomp-dev busybox-static dash bash iproute2 coreutils kmod dmsetup mount
	libnghttp2-dev libprotobuf-c-dev libhttp-parser-dev e2fsprogs
	linux-headers-$kernel linux-image-$kernel"

unpack()
{
	[ "$(cat "$root/packages" 2>/dev/null)" != "$packages" ] || return 0
	sources=$(scripts/debian-sources) || return 1
	rm -rf "$root" && mkdir -p "$root" || return 1
	echo "$sources" | sed 's/.*/deb & main/' |
		mmdebstrap --mode=chrootless --skip=check/chrootless --variant=extract \
			--architectures=arm64 --include="$packages" \
			"$(echo "$sources" | awk '{ print $2; exit }')" "$root" - || return 1
	# Make absolute symbolic links relative, because they would otherwise point to files of the
	# host.
	find "$root" -type l -lname '/*' -printf '%p %l\n' | while read -r link target; do
		ln -sfnr "$root$target" "$link"
	done
	for tools in "$root"/usr/lib/linux-kbuild-*; do
		rm -rf "$tools" && ln -s "${tools#"$root"}" "$tools" || return 1
	done
	provide_kernel && echo "$packages" >"$root/packages"
}

provide_kernel()
{
	to=${VM_DIR:-$B/vm}/kernels/$kernel
	rm -rf "$to" && mkdir -p "$to/lib" && mv "$root/boot" "$to" || return 1
	for modules in "$root/lib/modules" "$root/usr/lib/modules"; do
		[ ! -d "$modules/$kernel/kernel" ] || mv "$modules" "$to/lib" || return 1
	done
	PATH=$PATH:/sbin:/usr/sbin depmod -b "$to" "$kernel"
}

build()
{
	libraries=$root/usr/lib/aarch64-linux-gnu
	# Debian's cross compiler can build the module, but is too old for the programs.
	make -s -j"$(nproc)" B="$B/arm64" WERROR=1 CC="clang-22 --target=${cross%-} --sysroot=$root" \
		CFLAGS="-Wno-gnu-variable-sized-type-not-at-end -Wno-missing-field-initializers" \
		AR="${cross}ar" OBJCOPY="${cross}objcopy" libnl-cflags="-I$root/usr/include/libnl3" \
		LDFLAGS="-L$libraries -Wl,-rpath-link,$libraries:$root/lib/aarch64-linux-gnu" \
		installed kselftest-programs &&
		make -s -j"$(nproc)" B="$B/arm64" KVER="$kernel" \
			KDIR="$root/usr/src/linux-headers-$kernel" \
			KFLAGS="ARCH=arm64 CROSS_COMPILE=$cross KCFLAGS=-Werror" modules test-modules
}

# run STEP: run one of the steps that STEPS can name.
run()
{
	# shellcheck disable=SC2086 # one word a test
	case $1 in
	build) check_logged "$logs/build" "the programs and the module build without a warning" build ;;
	kselftests)
		check_logged "$logs/kselftests" "Linux $kernel: $tests" \
			env KVER="$kernel" HEARTBEAT=30s scripts/kselftest.sh $tests
		;;
	mixed)
		check_logged "$logs/mixed" "the demo on a cluster of x86-64 and arm64 replicas" \
			scripts/demo --short --no-compare --kernel-of r0,r2 "$kernel"
		;;
	*) check_logged "$logs/usage" "$1 is a step" false ;;
	esac
}

run_all()
{
	check_logged "$logs/unpack" "Debian's arm64 packages are unpacked" unpack || return 1
	for name in ${STEPS:-build kselftests mixed}; do
		run "$name" || return 1
	done
}

run_all
done_testing
