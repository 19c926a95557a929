#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# image-root.sh DIRECTORY PROGRAM...: stage the root file system of the container image in a new
# directory: the programs, this machine's copies of their libraries, and the licences of both.
#
# Nothing is loaded at run time: glibc 2.34 and later contain the resolver, and libcrypto contains
# OpenSSL's default provider, which needs no configuration. The gateway trusts only the CA that it
# is given, so there are no root certificates.

set -eu
umask 022
top=$(dirname "$0")/../.. root=$1 doc=$1/usr/share/doc
shift

mkdir "$root"
mkdir -p "$root/etc" "$root/usr/bin" "$root/var/lib/pbft" "$doc/kpbft"
install -s -t "$root/usr/bin" "$@"
install -m 644 "$top/scripts/packaging/debian/copyright" "$doc/kpbft"
cp -R /usr/share/common-licenses "$root/usr/share"

libraries=$(ldd "$@")
if echo "$libraries" | grep 'not found' >&2; then exit 1; fi
for library in $(echo "$libraries" | grep -o '/[^ ]* (0x' | cut -d ' ' -f 1 | sort -u); do
	install -D "$library" "$root$library"
	# dpkg knows a library either below /lib or below /usr/lib.
	file=$(realpath "$library")
	package=$(dpkg-query -S "$file" 2>/dev/null || dpkg-query -S "${file#/usr}")
	package=${package%%: *}
	install -D -m 644 -t "$doc/${package%:*}" "/usr/share/doc/${package%:*}/copyright"
	dpkg-query -W -f '${source:Package} ${source:Version}\n' "$package" >"$doc/${package%:*}/source"
done

echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
echo 'pbft:x:65532:65532::/var/lib/pbft:/sbin/nologin' >"$root/etc/passwd"
echo 'pbft:x:65532:' >"$root/etc/group"
