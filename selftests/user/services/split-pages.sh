#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A list of many small values is right at each step of an upgrade from 0.4.0, which cannot split pages.
# The clients of both releases get it, and neither kind of replica is taken for a liar.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# lists DIRECTORY: succeed if that pbft-kv lists all records, and has nothing else to say
lists()
{
	"$1/pbft-kv" -c app/cluster.conf -k app/client.key -t 120 range key- --prefix >listed 2>err &&
		cut -f 2,3 listed | cmp - records && [ ! -s err ]
}

# A restarted replica answers reads again after a window of batches.
upgrade()
{
	sed -i "s|^[^ ]*pbftd|$bin/pbftd|" "command.$1"
	{ stop "$1" && run "$1" && votes "$1"; } || bail "machine $1 does not return"
	for i in $(seq 40); do app put other "$i" || bail "put fails"; done
}

build_release 0.4.0 pbftctl pbft-kv || skip_all "this tree has no history"
PATH=$old:$PATH
join_all
sed -i "s|^[^ ]*pbftd|$old/pbftd|" command.?
PATH=$bin:$PATH
logs 0 'cluster version is now 5' || bail "the released cluster does not reach version 5"
awk 'BEGIN { for (i = 10000; i < 13000; i++) printf "key-%d\t%0100d\n", i, i }' >records
app load records >out || bail "the records are not stored"

check "a new client lists from the old replicas" lists "$bin"
for n in 0 1 2 3; do
	upgrade $n
	check "a new client lists from $((n + 1)) new replicas" lists "$bin"
done
check "an old client lists from the new replicas" lists "$old"
done_testing
