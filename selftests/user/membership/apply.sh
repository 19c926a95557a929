#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl apply, and the defaults in ./cluster, on a cluster from init whose service is in C.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

unset PBFT_CLUSTER PBFT_KEY
[ ! -e /etc/pbft ] || skip_all "this machine has /etc/pbft"

# prints STATUS PATTERN ARGUMENT...: pbftctl exits with this status and this output
prints()
{
	status=$1 pattern=$2
	shift 2
	ctl "$@"
	[ $? = "$status" ] && grep -q -e "$pattern" out && return
	diag "$(cat out err)"
	false
}

mkdir service
cc -shared -fPIC -I "$USER_TEST/userspace/include" -o service/counter.so \
	"$USER_TEST/Documentation/examples/counter.c" || skip_all "there is no C compiler"
init_cluster --service "$dir/service/counter.so"
for n in 0 1 2 3; do join_machine $n || bail "machine $n cannot join"; done
check_is "a service in C runs, and pbft-kv finds ./cluster" "$(pbft-kv -t 120 call visits)" 1
within 120 has_version "$top_version" || bail "the cluster has no version"

cp cluster/cluster.conf stale.conf
check "a dry run shows the change" prints 0 'client 100 has the name op' apply name 100 op --dry-run
check "and makes none" prints 0 'change 0:' members
check "apply makes it" prints 0 'change 1:' apply name 100 op
check "also with a file that is out of date" \
	prints 0 'change 2:' apply name op operator -c stale.conf -k cluster/client.key
check "it waits for a new epoch" prints 0 '^epoch 2, change 3' apply weigh 127.0.0.2 1
check "and shows the machine that an id stands for" grep -q "1 is now $(machine 1)" out
check "it lowers Mtu" prints 0 '^epoch 3' apply set Mtu=1200
ctl apply set ReplaceAfter=60min --json
check "its JSON is one object" \
	python3 -c 'import json; j = json.load(open("out")); assert j["steps"] and len(j["members"]) == 4'

ctl genkey second.key
second="admin 2 $(pbftctl pubkey --sign second.key) set Approvals=2"
# shellcheck disable=SC2086 # words
{
	check "a new administrator must sign too" prints 4 'pbftctl sign change-6 ' apply $second
	check "a second attempt keeps the first file" prints 4 'pbftctl submit change-6.2' apply $second
}
ctl sign change-6 -k second.key
check "the advice works" prints 0 '2 of 2 administrators' submit change-6
check "one of two signatures is not enough" prints 4 '1 more of the 2' apply name 100 boss
check "and changes nothing" prints 0 'change 6:' members
check "two are" prints 0 'change 7:' apply name 100 boss -k second.key -k cluster/admin.key

ctl snapshot save m0 saved || bail "no snapshot: $(cat err)"
head -c "$(grep -abo 'kpbft snapshot v1' saved | tail -n 1 | cut -d : -f 1)" saved >unsigned
env PBFT_CLUSTER=cluster/cluster.conf PBFT_KEY=cluster/client.key pbftctl snapshot verify unsigned >out 2>err
check "verify says that it has asked no replica" grep -q 'no replica was asked.*-c cluster/cluster.conf' err
check "its advice works" prints 0 'A correct replica confirms' snapshot verify unsigned -c cluster/cluster.conf
check "and has no such warning" [ ! -s err ]

restore saved --service "$dir/service/counter.so"
check_is "a restored cluster has the service and its state" "$(pbft-kv -t 120 call visits)" 2
done_testing
