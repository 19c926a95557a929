# shellcheck shell=sh disable=SC2154,SC2034 # lib.sh and the tests share the variables
# SPDX-License-Identifier: GPL-2.0
# Additions to lib.sh for the tests of pbft-convert, which run on the clusters in selftests/released.
# The output of commands goes to the files $out and $err, outside the cluster's directory.

out=$dir/out err=$dir/err
all='db0 j0 db1 j1 db2 j2 db3 j3'

# enter_archive ARCHIVE: enter a new directory with its contents, and set $version to its name
enter_archive()
{
	version=$(basename "$1" .tar.xz)
	{ cd "$dir" && rm -rf stored && mkdir stored && cd stored && tar -xSJf "$1"; } ||
		bail "$1 cannot be unpacked"
}

# crashed KIND: the same for a cluster of make-crash.sh
crashed() { enter_archive "$USER_TEST/selftests/released/crash-$1.tar.xz"; }

# LMDB's table of readers has no data, and even a reader writes to it.
fingerprint()
{
	find . ! -name lock.mdb | sort
	find . -type f ! -name lock.mdb -exec cksum {} + | sort
}

# refuses STATUS PATTERN COMMAND...: succeed if the command exits with this status, its output matches
# the pattern, and all below the current directory is as before
refuses()
{
	want=$1 words=$2
	shift 2
	fingerprint >"$dir/before"
	"$@" >"$err" 2>&1
	got=$?
	fingerprint | diff "$dir/before" - && [ $got = "$want" ] && grep -q -e "$words" "$err" && return
	diag "status $got, wanted $want: $(cat "$err")"
	return 1
}

convert() { "$bin/pbft-convert" -c cluster.conf "$@"; }

# converts ARGUMENT...: convert the cluster, and set $digest to that of its new state
converts()
{
	convert "$@" >"$out" 2>"$err" || { diag "$(cat "$err")" && return 1; }
	digest=$(sed -n 's/.*with the digest \([0-9a-f]*\).*/\1/p' "$out")
	[ -n "$digest" ]
}

# start_crashed I...: start these replicas of a cluster of make-crash.sh
start_crashed()
{
	for replica; do
		mkdir -p "db$replica"
		ln -sfn "db$replica" "db.$replica"
		start "$replica" --journal "j$replica" --journal-size 40M --service mvcc
	done
}

# Its ports are in the state of a cluster with administrators, so these tests do not choose them.
need_stored_ports()
{
	! ss -Hlntu | grep -q ':2770[0-4] ' || skip_all "the stored clusters' ports are in use here"
}
