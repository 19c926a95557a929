#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-convert is killed before each write, flush, rename and removal in turn. No daemon then opens a
# half converted database, and a second run gives the result of an undisturbed one.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2086 # called by name; $all has several words
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libconvert.sh
. "$USER_TEST/selftests/user/libconvert.sh"

# Replica 3 has the database of another history, so that one is set aside.
crashed power-cut
cp twin/db3/data.mdb db3
rm -r twin
mv ../stored ../original

renew() { cd "$dir" && rm -rf stored && cp -a original stored && cd stored || exit; }

result()
{
	# A kill can leave the temporary file of a mark, which nothing reads.
	find . ! -name lock.mdb ! -name 'converting.*' | sort
	cksum db?/data.mdb.unconverted
	for i in 0 1 2; do "$bin/pbftd" --dump-head --db db$i --service mvcc; done
	for i in 0 1 2 3; do "$bin/pbftctl" journal dump j$i; done
}

# A killed child may hold the locks for a moment longer.
unlocked() { for file in db?/pbftd.lock j?; do flock -w 60 "$file" true || return; done; }

# is_safe I: the replica is untouched, or wholly converted, or its daemon refuses it
is_safe()
{
	if [ ! -e "db$1/converting" ]; then
		[ -e "db$1/data.mdb.unconverted" ] || { cmp "db$1/data.mdb" "../original/db$1/data.mdb"; return; }
		"$bin/pbftctl" journal dump "j$1" | grep -q STABLE
		return
	fi
	timeout 60 "$bin/pbftd" --userspace --exit-final -c cluster.conf -k "keys/replica-$1.key" \
		--db "db$1" --journal "j$1" --service mvcc 2>"$err"
	[ $? = 3 ] && grep -q 'run pbft-convert again' "$err" && unfinished=$((unfinished + 1))
}

{ renew && converts $all && result >../expected; } || bail "the cluster does not convert"
cut=0 unfinished=0 unsafe='' different=''
while cut=$((cut + 1)) && renew; do
	{ CUT_AT=$cut LD_PRELOAD=$USER_TEST/build/bin/power-cut.so \
		"$bin/pbft-convert" -c cluster.conf $all; } >"$out" 2>&1
	[ $? = 137 ] || break
	unlocked || bail "the files stay locked"
	for i in 0 1 2 3; do is_safe $i || unsafe="$unsafe $cut"; done
	{ convert $all >"$out" 2>&1 && result 2>&1 | diff ../expected - >>"$out"; } ||
		{ different="$different $cut" && diag "$cut: $(cat "$out")"; }
done
diag "killed at $((cut - 1)) points; a daemon met an unfinished database $unfinished times"
check "the last run was not killed, and has converted the cluster" grep -q 'is converted' "$out"
check "some kills came in the middle of the installation" [ $unfinished -gt 0 ]
check_is "no daemon opens a half converted replica" "$unsafe" ''
check_is "a second run always gives the same files" "$different" ''
done_testing
