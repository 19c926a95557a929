#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# run.sh [TEST...]: run kselftests from the archive of `make -C selftests gen_tar`, in a VM that
# has what `make install` copies, and Debian's tools in place of busybox. Prints TAP.
#
# The named tests run in one call of the kernel's runner, after insmod (tree.sh). Without names, it
# checks how tests treat the machine, and what they do if it lacks something (guards.sh).

set -e
cd "$(dirname "$0")/../.."
B=${B:-build}
script=tree.sh cpus=2
[ $# -gt 0 ] || script=guards.sh
[ "$*" != rps ] || cpus=8
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
trap 'exit 1' HUP INT TERM

# Runs at the same time would share the directory in which the kernel's Makefile builds.
flock "$B/gen_tar.lock" make -s -C selftests gen_tar B="$B" INSTALL_PATH="$tmp/tree" >&2
flock "$B/gen_tar.lock" make -s install B="$B" DESTDIR="$tmp/root" PREFIX=/usr >&2
ls "$B/bin" >"$tmp/built"
files=$({ dpkg -L coreutils diffutils findutils grep gzip mount sed tar util-linux |
	  grep 'bin/.\|libstdbuf'; printf '/usr/bin/%s\n' awk strings; } | sed 's/.*/--file=&:&/')
case " $* " in *' ynl '*) files="$files $(scripts/vm/python-files)" ;; esac
# shellcheck disable=SC2086 # one word an option
scripts/vm/vm run --smp $cpus --mem 3000 --timeout 14000 $files \
	--append 'init_on_alloc=0 audit=0 lsm=capability transparent_hugepage=never' \
	--dir "$tmp/root/usr/bin:/usr/local/bin" \
	--file "$tmp/tree/kselftest-packages/kselftest.tar.gz:/root/kselftest.tar.gz" \
	--file "$tmp/built:/root/built" -- sh /selftests/installed/$script "$@"
