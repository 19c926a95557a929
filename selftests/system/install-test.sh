#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# install-test.sh: install the module as users do: built by DKMS, signed, and autoloaded when a
# program requests its netlink family. Prints TAP.
#
# DKMS uses private trees below build/install, so the host is not changed. The result is booted
# in a VM. Documentation/operate/setup.rst describes the same commands.
# shellcheck disable=SC2317 # the functions are called through check()

set -u
cd "$(dirname "$0")/../.." || exit 1
B=${B:-build}
out=$PWD/$B/install
ver=${KVER:-$(scripts/vm/kernel-version)} || exit 1
version=$(sed -n 's/.*PBFT_RELEASE "\(.*\)"/\1/p' kmod/shared/release.h)
. selftests/tap.sh
tap_log=$out/log
PATH=$PATH:/usr/sbin:/sbin

# Run dkms on a system whose files are below $out/root.
dkms_()
{
	dkms "$@" -k "$ver" --dkmstree "$out/root/var/lib/dkms" --sourcetree "$out/root/usr/src" \
		--installtree "$out/root/lib/modules" --no-depmod
}

built()
{
	find "$out/root/var/lib/dkms/pbft/$version/$ver" -name 'pbft.ko*' | head -n 1
}

modinfo_is_complete()
{
	local field value missing=0
	for field in author description license version alias; do
		value=$(modinfo -F "$field" "$ko")
		echo "$field: $value"
		[ -n "$value" ] || { echo "no $field"; missing=1; }
	done
	[ "$(modinfo -F version "$ko")" = "$version" ] || missing=1
	modinfo -F alias "$ko" | grep -qx 'net-pf-16-proto-16-family-pbft' || missing=1
	modinfo -F vermagic "$ko" | grep -q "^$ver " || missing=1
	# Fail if a module parameter has no description.
	modinfo -F parm "$ko" | grep -v ':.\+ (' && missing=1
	return "$missing"
}

# Sign the module with a new key. Users would take their machine owner key (MOK), but any key is
# enough to test signing.
sign()
{
	local headers
	headers=$(readlink -f "/lib/modules/$ver/build") || return 1
	openssl req -new -x509 -newkey rsa:2048 -nodes -days 36500 -subj '/CN=pbft test key/' \
		-keyout "$out/key.pem" -outform DER -out "$out/key.der" || return 1
	cp "$ko" "$out/signed.ko"
	"$headers/scripts/sign-file" sha256 "$out/key.pem" "$out/key.der" "$out/signed.ko" || return 1
	modinfo -F signer "$out/signed.ko" | grep -x 'pbft test key'
}

# In a VM, check that the kernel loads the module $1 when pbftctl requests its netlink family.
autoload()
{
	scripts/vm/vm run --kernel "$ver" --file "$1:/lib/modules/$ver/extra/pbft.ko" -- sh -c '
		depmod
		[ ! -d /sys/module/pbft ] || exit 1
		pbftctl show || exit 2
		[ -d /sys/module/pbft ] || exit 3
		cat /sys/module/pbft/version
		rmmod pbft || exit 4
		modprobe pbft && pbftctl show'
}

rm -rf "$out"
mkdir -p "$out/root/var/lib/dkms" "$out/root/usr/src" \
	"$out/root/lib/modules/$ver"
command -v dkms >/dev/null || bail "no dkms: scripts/deps.sh install"
check 'make install' make -s install DESTDIR="$out/root" PREFIX=/usr/local
for program in pbftctl pbftd pbft-kv; do
	check "  $program" test -x "$out/root/usr/local/bin/$program"
done
check 'make dkms-install' make -s dkms-install DESTDIR="$out/root" PREFIX_SRC=/usr/src
check 'dkms add' dkms_ add "pbft/$version"
check 'dkms build' dkms_ build "pbft/$version"
check 'dkms install' dkms_ install "pbft/$version" --force
ko=$(built)
case $ko in
*.xz) xz -dk "$ko"; ko=${ko%.xz} ;;
esac
check 'modinfo is complete' modinfo_is_complete
check 'it can be signed' sign
check 'loaded when asked for, unsigned' autoload "$ko"
check 'loaded when asked for, signed' autoload "$out/signed.ko"
check 'dkms remove' dkms_ remove "pbft/$version"
done_testing
