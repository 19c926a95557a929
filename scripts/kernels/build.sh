#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# build.sh [FLAVOUR]: build a debug kernel from Debian's linux-source.
#
#   debug   KASAN, lockdep, kmemleak, UBSAN, debug objects, failing allocations (x86)
#   lite    the cheaper half of these (x86)
#   kcsan   data races (x86)
#   uml     like debug without kmemleak and SMP, as User Mode Linux (a process of the host)
#
# The build tree, against which modules are built, is build/kernels/FLAVOUR. The kernel is
# installed where scripts/vm looks for it. Nothing is done if both exist and match the current
# source, compiler and configuration.
#
# build.sh --version FLAVOUR prints the version of a built kernel. build.sh --source prints the
# path of the source, and unpacks it if necessary.

set -e
# The options of a calling make are not meant for the kernel's, which would print its directories
# into the version, and warn that it cannot reach the job server.
unset MAKEFLAGS MFLAGS MAKELEVEL
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
top=$(CDPATH='' cd -- "$here/../.." && pwd)
trees=${KERNELS_DIR:-$top/build/kernels}
kernels=${VM_DIR:-$top/build/vm}/kernels

die()
{
	echo "build.sh: $*" >&2
	exit 1
}

usage()
{
	sed -n '3,/^$/s/^# \{0,1\}//p' "$0"
}

mode=build
case ${1-} in
-h | --help) usage; exit 0 ;;
--version) mode=version; shift ;;
--source) mode=source; shift ;;
esac
flavour=${1:-debug}
arch=x86
case $flavour in
debug) fragments='common x86 lite debug' ;;
lite) fragments='common x86 lite' ;;
kcsan) fragments='common x86 kcsan' ;;
uml) fragments='common uml' arch=um ;;
*) usage >&2; exit 2 ;;
esac
tree=$trees/$flavour

if [ $mode = version ]; then
	[ -r "$tree/pbft-version" ] || die "no kernel $flavour yet: make debug-kernel FLAVOUR=$flavour"
	cat "$tree/pbft-version"
	exit 0
fi

"$top/scripts/deps.sh" kernels >&2
# The kernel series to build is that of Debian's linux-source: 6.1 on Debian 12, 6.12 on Debian 13.
series=${LINUX_SOURCE:-$(dpkg-query -W -f '${Depends}' linux-source |
	sed 's/^linux-source-\([0-9.]*\).*/\1/')}
tarball=/usr/src/linux-source-$series.tar.xz
[ -r "$tarball" ] || die "no $tarball: install linux-source-$series"
package=$(dpkg-query -W -f '${Version}' "linux-source-$series")
source=$trees/source-$package
# A kernel series is not written for later compilers, so take that of the same Debian release.
cc=/usr/bin/gcc

# Apply KASAN and KCSAN only to the network code, which handles pbft.ko's sockets and packets, and
# to the modules built against this tree, because the rest of the kernel is not under test. The
# allocators still track freed memory. make expands this expression for each directory.
# shellcheck disable=SC2016 # for make
checked='$(if $(filter net/% drivers/net/%,$(obj)/),y,n)'

# Print our patches to the kernel source. They are written for Linux 6.1, so other series get none.
patches()
{
	[ "$series" != 6.1 ] || cat "$here"/*.patch
}

# Print all inputs that determine the resulting kernel.
recipe()
{
	echo "$package $flavour $checked"
	$cc --version | head -n 1
	for f in $fragments; do
		cat "$here/$f.config"
	done
	patches
}

up_to_date()
{
	[ -d "$source" ] && [ "$(cat "$tree/pbft-recipe" 2>/dev/null)" = "$hash" ] || return 1
	ver=$(cat "$tree/pbft-version")
	[ -r "$kernels/$ver/boot/vmlinuz-$ver" ]
}

# Unpack and patch the kernel source under a temporary name, and then rename it. The build trees of
# all flavours share this source, so the patches must not depend on the flavour.
unpack()
{
	patches >"$trees/patches"
	if cmp -s "$trees/patches" "$source/.pbft-patches"; then
		return 0
	fi
	rm -rf "$trees"/source-*
	mkdir "$source.new"
	tar -xf "$tarball" -C "$source.new" --strip-components=1
	patch -s -p1 -d "$source.new" <"$trees/patches"
	mv "$trees/patches" "$source.new/.pbft-patches"
	mv "$source.new" "$source"
}

prepare_source()
{
	exec 8>"$trees/source.lock"
	flock -w 3600 8 || die "another process unpacks the source and does not end"
	unpack
	flock -u 8
}

kmake()
{
	make -C "$source" O="$tree" ARCH=$arch CC=$cc HOSTCC=$cc "$@"
}

configure()
{
	kmake -s tinyconfig >"$log" 2>&1
	# Add our configuration fragments to tinyconfig. They come last, so they override it.
	for f in $fragments; do
		cat "$here/$f.config"
	done >"$tree/wanted"
	echo "CONFIG_LOCALVERSION=\"-$flavour\"" >>"$tree/wanted"
	cat "$tree/wanted" >>"$tree/.config"
	kmake -s olddefconfig >>"$log" 2>&1
}

# Kconfig silently drops a symbol whose dependencies are not met, so check each one.
check_config()
{
	missing=$(while IFS= read -r line; do
		case $line in
		CONFIG_*=n) ! grep -q "^${line%=n}=" "$tree/.config" || echo "$line" ;;
		CONFIG_*) grep -qxF -e "$line" "$tree/.config" || echo "$line" ;;
		esac
	done <"$tree/wanted")
	[ -z "$missing" ] || die "this kernel cannot be configured with" "$missing"
}

# Install the kernel where scripts/vm looks for it, without the modules' debug symbols.
provide()
{
	ver=$(kmake -s kernelrelease)
	new=$kernels/.new.$flavour
	rm -rf "$new"
	mkdir -p "$new/boot"
	kmake -s modules_install INSTALL_MOD_PATH="$new" INSTALL_MOD_STRIP=1
	image=$tree/arch/x86/boot/bzImage
	[ $arch = x86 ] || image=$tree/linux
	cp "$image" "$new/boot/vmlinuz-$ver"
	cp "$tree/.config" "$new/boot/config-$ver"
	# Remove the previous kernel of this flavour.
	rm -rf "${kernels:?}"/*-"$flavour"
	mv "$new" "$kernels/$ver"
	echo "$ver" >"$tree/pbft-version"
}

mkdir -p "$trees" "$kernels"
if [ $mode = source ]; then
	prepare_source
	echo "$source"
	exit 0
fi
exec 9>"$trees/$flavour.lock"
flock -w 3600 9 || die "kernel $flavour: another build of it does not end"
hash=$(recipe | sha256sum | cut -d ' ' -f 1)
if up_to_date; then
	exit 0
fi
prepare_source

began=$(date +%s)
log=$trees/$flavour.log
rm -rf "$tree"
mkdir "$tree"
configure || die "cannot configure kernel $flavour: see $log"
check_config
echo "building kernel $flavour (several minutes; log: $log)"
targets='bzImage modules'
[ $arch = x86 ] || targets='linux modules'
# shellcheck disable=SC2086 # two words
if ! nice -n 10 make -C "$source" O="$tree" ARCH=$arch CC=$cc HOSTCC=$cc -j"$(nproc)" \
		KASAN_SANITIZE="$checked" KCSAN_SANITIZE="$checked" $targets >>"$log" 2>&1; then
	grep -E 'error|Error' "$log" | head -n 20 >&2
	die "kernel $flavour does not build: see $log"
fi
provide
echo "$hash" >"$tree/pbft-recipe"
echo "kernel $ver: built in $(($(date +%s) - began)) s"
