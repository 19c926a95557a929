#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The clients and tools of this tree and of the previous release work with the replicas of both,
# and with a mix of them.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2154,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

long=long/$(printf %0600d 0)
awk 'BEGIN { for (i = 10000; i < 13000; i++) printf "key-%d\t%0100d\n", i, i }' >records
head -c 200000 /dev/urandom >large

# shellcheck disable=SC2030 # only for this function
# works DIRECTORY: use its programs for lists, long keys, large values, leases, watches and changes
works()
(
	PATH=$1:$PATH
	app range key- --prefix 2>err | cut -f 2,3 | cmp - records && [ ! -s err ] &&
		lease=$(app lease grant 600) && app put "$long" 1 --lease "$lease" &&
		app put large --file large && app -0 get large | cmp - large &&
		app watch key- --prefix --rev 1 --count 3000 | cut -f 3,4 | sort | cmp - records &&
		app lease revoke "$lease" && agree set Retain=24h
)

both_work()
{
	check "the new clients work with $1" works "$bin"
	check "the released clients work with $1" works "$old"
}

upgrade()
{
	sed -i "s|^[^ ]*pbftd|$bin/pbftd|" "command.$1"
	{ stop "$1" && run "$1" && votes "$1"; } || bail "machine $1 does not return"
}

build_release previous pbftctl pbft-kv || skip_all "this tree has no history"
# shellcheck disable=SC2031
PATH=$old:$PATH
join_all
PATH=$bin:$PATH
logs 0 'cluster version is now 6' || bail "the released cluster does not reach version 6"
app load records >out || bail "the records are not stored"

both_work "the released replicas"
upgrade 0 && upgrade 1
both_work "two replicas of each release"
check "a step with a new form of time is refused at version 6" \
	exits 1 'not a time' pbftctl apply set TimeoutMax=1h
upgrade 2 && upgrade 3
logs 0 'cluster version is now 7' || bail "the cluster does not reach version 7"
both_work "the new replicas"
check "the step is accepted at version 7" agree set TimeoutMax=1h
done_testing
