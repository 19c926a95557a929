#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# test.sh: build, install, use, upgrade, remove and purge the Debian packages. With --cluster, run
# only the test on four VMs, cluster.py.
#
# The packages are installed into a freshly bootstrapped Debian, which a VM boots with systemd:
# see guest/. DKMS builds the module outside the VM, because that would take minutes under
# emulation. Prints TAP.
# shellcheck disable=SC2317 # the functions are called through check()

set -u
cd "$(dirname "$0")/../.." || exit 1
B=${B:-build}
ver=${KVER:-$(scripts/vm/kernel-version)} || exit 1
base_packages=systemd-sysv,udev,kmod,gcc,libc6-dev,pkg-config,dkms,python3,linux-headers-$ver

out=$PWD/$B/packages
root=$out/root
base=$out/base-$(echo "$base_packages" | sha256sum | cut -c 1-12).tar
version=$(sed -n 's/.*PBFT_RELEASE "\(.*\)"/\1/p' kmod/shared/release.h)
. selftests/tap.sh
tap_log=$out/log

finish()
{
	rm -rf "$root" "$out/disk" "$out/next"
	done_testing
}

clean_debian()
{
	if [ ! -s "$base" ]; then
		rm -rf "$out"/base-*
		mmdebstrap --format=tar --variant=minbase --include="$base_packages" \
			--dpkgopt='path-exclude=/usr/share/man/*' \
			--dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt=force-unsafe-io \
			"$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$base.new" &&
			mv "$base.new" "$base" || return 1
	fi
	mkdir -p "$root" && tar -xf "$base" -C "$root" || return 1
	# Copy in the modules of the kernel that the VM boots.
	scripts/vm/fetch-kernel "$ver" &&
		cp -a "${VM_DIR:-$B/vm}/kernels/$ver/lib/modules/$ver/." "$root/lib/modules/$ver/"
}

# inside COMMAND...: run the command in the chroot of the clean Debian. Its mounts belong to a
# private namespace, so they disappear when it ends.
inside()
{
	# shellcheck disable=SC2016 # the inner shell expands these
	unshare -m sh -c 'mount --bind /dev "$0/dev" && mount -t proc proc "$0/proc" && exec chroot "$0" \
		env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"' "$root" "$@"
}

installed()
{
	mkdir "$root/debs" && cp "$B"/deb/*.deb "$root/debs" && inside apt-get -q update &&
		inside sh -c 'apt-get -q -y --no-install-recommends install iproute2 redis-tools /debs/*.deb' &&
		rm -r "$root/debs"
}

module_built()
{
	find "$root/lib/modules/$ver/updates" -name 'pbft.ko*' | grep .
}

example_built()
{
	# shellcheck disable=SC2016 # the inner shell expands these
	inside sh -c 'cd /root && cc /usr/share/doc/libpbft-dev/examples/put-get.c \
		$(pkg-config --cflags --libs libpbft) -o put-get'
}

# Repack the packages with a higher revision, for the upgrade test.
next_revision()
{
	local deb
	mkdir -p "$root/root/next"
	for deb in "$B"/deb/*.deb; do
		rm -rf "$out/next"
		dpkg-deb -R "$deb" "$out/next" &&
			sed -i "s/$version-1/$version-2/" "$out/next/DEBIAN/control" &&
			dpkg-deb -b -Znone "$out/next" "$root/root/next" || return 1
	done
}

module_upgraded()
{
	inside sh -c 'dpkg -i /root/next/kpbft-dkms_*.deb && rm /root/next/kpbft-dkms_*.deb'
}

disk()
{
	install scripts/packaging/guest/first-start scripts/packaging/guest/check "$root/root" &&
		install "$root/usr/share/doc/python3-pbft/examples/keep.py" "$root/usr/local/bin" &&
		install -m 644 scripts/packaging/guest/check.service "$root/etc/systemd/system" &&
		inside systemctl enable check.service && rm -f "$out/disk" &&
		mke2fs -q -t ext4 -d "$root" "$out/disk" 3G
}

cluster_disk()
{
	local units='agent.service address.service' unit status

	install scripts/packaging/guest/agent "$root/root" || return 1
	for unit in $units; do
		install -m 644 "scripts/packaging/guest/$unit" "$root/etc/systemd/system" &&
			inside systemctl enable "$unit" || return 1
	done
	rm -f "$out/disk"
	mke2fs -q -t ext4 -d "$root" "$out/disk" 3G
	status=$?
	for unit in $units; do inside systemctl disable "$unit" || return 1; done
	return $status
}

cluster()
{
	python3 -B scripts/packaging/cluster.py "$out/disk" >"$out/guest" 2>&1
	ok $? "the test on four VMs has ended"
	guest_results
}

# guest OPTION...: boot the disk image in a VM, and report the results of the tests that run there.
guest()
{
	scripts/vm/vm boot "$out/disk" "$@" >"$out/guest" 2>&1
	ok $? "the VM has ended by itself"
	guest_results
}

# Report the results from the VMs as results of this script.
guest_results()
{
	relay_tap < <(tr -d '\r' <"$out/guest")
}

if [ "$(id -u)" -ne 0 ] || ! unshare -m true; then
	skip_all 'only root can install packages'
fi
mkdir -p "$out"
rm -rf "$root"
trap finish EXIT
trap 'exit 1' HUP INT TERM
check 'make deb' make -s deb B="$B" || exit
# Suppress lintian's warning that the upload closes no bug, which applies only to uploads to Debian.
check 'lintian: neither errors nor warnings' lintian --allow-root --fail-on error,warning \
	--suppress-tags initial-upload-closes-no-bugs "$B"/deb/*.changes
check 'a clean Debian' clean_debian || exit
check 'the packages and what they need are installed' installed || exit
check 'DKMS has built the module' module_built || exit
check 'a disk for four VMs' cluster_disk || exit
cluster
[ "${1-}" != --cluster ] || exit
check 'another revision of the packages' next_revision || exit
check 'that of the module takes the place of the first' module_upgraded
check 'and is built, too' module_built || exit
check 'a program in C is built with libpbft-dev' example_built
check 'a disk for the VM' disk || exit
guest --init /root/first-start --timeout 900
guest --smp 2 --timeout 2400
check 'all tests in the VM ran' grep -q 'the guest is done' "$out/guest"
