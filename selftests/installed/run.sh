#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# run.sh [TEST...]: run kselftests from the archive of `make -C selftests gen_tar`, in a VM that
# has what `make install` copies, and Debian's tools in place of busybox. Prints TAP.

set -e
cd "$(dirname "$0")/../.."
B=${B:-build}
[ $# -gt 0 ] || set -- events quickstart drop_reasons
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
trap 'exit 1' HUP INT TERM

make -s -C selftests gen_tar B="$B" INSTALL_PATH="$tmp/tree" >&2
make -s install B="$B" DESTDIR="$tmp/root" PREFIX=/usr >&2
ls "$B/bin" >"$tmp/built"
files=$({ dpkg -L coreutils diffutils findutils grep gzip mount sed tar util-linux |
	  grep 'bin/.\|libstdbuf'; printf '/usr/bin/%s\n' awk strings; } | sed 's/.*/--file=&:&/')
case " $* " in *' ynl '*) files="$files $(scripts/vm/python-files)" ;; esac
# shellcheck disable=SC2086 # one word an option
scripts/vm/vm run --mem 3000 --timeout 7000 $files --dir "$tmp/root/usr/bin:/usr/local/bin" \
	--file "$tmp/tree/kselftest-packages/kselftest.tar.gz:/root/kselftest.tar.gz" \
	--file "$tmp/built:/root/built" -- sh /selftests/installed/guest.sh "$@"
