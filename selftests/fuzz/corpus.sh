#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# corpus.sh add TARGET FILE...: add inputs to a target's corpus, corpus/TARGET.tar.xz.
# corpus.sh dir TARGET: print a directory that holds the corpus, unpacking it if necessary.
# corpus.sh pack TARGET DIRECTORY: replace the corpus with the files in the directory.
#
# Inputs are named by their hash, so the same inputs produce the same archive.

set -e
here=$(cd "$(dirname "$0")" && pwd)
B=${B:-$here/../../build}

usage()
{
	sed -n '3,5s/^# \{0,1\}//p' "$0" >&2
	exit 2
}

# Print a directory with the unpacked corpus. It is named after the archive's hash, so it is never
# stale.
unpacked()
{
	[ -f "$archive" ] || return 0
	sum=$(sha256sum "$archive" | cut -c 1-12)
	dir=$B/fuzz/corpus/$target-$sum
	if [ ! -d "$dir" ]; then
		mkdir -p "$B/fuzz/corpus"
		tmp=$(mktemp -d "$B/fuzz/corpus/.XXXXXX")
		tar -xJf "$archive" -C "$tmp"
		# A concurrent process may have unpacked it first.
		mv -T "$tmp" "$dir" 2>/dev/null || rm -rf "$tmp"
	fi
	echo "$dir"
}

pack()
{
	tmp=$(mktemp -d)
	for file; do
		[ -f "$file" ] || continue
		cp "$file" "$tmp/$(sha1sum "$file" | cut -c 1-12)"
	done
	tar -cf "$tmp.tar" -C "$tmp" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner \
		--mode=u=rwX,go=rX --format=ustar --transform='s,^\./,,' .
	xz -9 <"$tmp.tar" >"$archive.new"
	mv "$archive.new" "$archive"
	rm -rf "$tmp" "$tmp.tar"
}

[ $# -ge 2 ] || usage
command=$1 target=$2
archive=$here/corpus/$target.tar.xz
[ -f "$here/targets/fuzz-$target.c" ] || {
	echo "corpus.sh: there is no target $target" >&2
	exit 2
}
shift 2
case $command in
add)
	[ $# -gt 0 ] || usage
	for file; do
		[ -f "$file" ] || { echo "corpus.sh: $file is no file" >&2; exit 1; }
	done
	old=$(unpacked)
	pack ${old:+"$old"/*} "$@"
	;;
dir) unpacked ;;
pack)
	[ $# -eq 1 ] || usage
	pack "$1"/*
	;;
*) usage ;;
esac
