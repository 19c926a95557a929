#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Large lists, lagging watches, and many watches and leases work for the clients of release 0.3.0 and
# of today, before, during and after the upgrade to cluster version 5. Both gateways keep running.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/etcd/lib-bulk.sh
. "$USER_TEST/selftests/etcd/lib-bulk.sh"

export KEYS=300 COUNT=200
endpoint=127.0.0.1:$((port + 4)) released=127.0.0.1:$((port + 5))

use_all()
{
	during "$1, new clients" lists.py "$endpoint" "$bin/pbft-kv" gateway_list gateway_pages \
		gateway_watch kv_range kv_dump python_range python_list
	during "$1, new clients" streams.py "$endpoint" resume grant renew
	during "$1, old clients" lists.py "$released" "$old/pbft-kv" gateway_list gateway_pages \
		gateway_watch kv_range kv_dump
	during "$1, old clients" streams.py "$released" resume grant renew
}

upgrade()
{
	for n; do
		sed -i "s|^[^ ]*pbftd|$bin/pbftd|" "command.$n"
		{ stop "$n" && run "$n" && votes "$n"; } || bail "machine $n does not return"
	done
}

build_release 0.3.0 pbftctl pbft-kv pbft-etcd || skip_all "this tree has no history"
PATH=$old:$PATH
join_all
sed -i "s|^[^ ]*pbftd|$old/pbftd|" command.?
PATH=$bin:$PATH
logs 0 'cluster version is now 4' || bail "the released cluster does not reach version 4"
serve new "$bin" "$endpoint"
serve old "$old" "$released"
cases lists.py "$endpoint" pbft-kv fill
cases streams.py "$endpoint" agents
use_all "old replicas"

upgrade 0 1
use_all "two new replicas"
check "the cluster version has waited" [ -z "$(grep -l 'version is now 5' log.?)" ]

upgrade 2 3
check "it rises after the last upgrade" logs 3 "cluster version is now $top_version"
use_all "new replicas"
votes 0 1 2 3 && ! grep 'digest mismatch' log.?
ok $? "all replicas still vote, and no digest has differed"
done_testing
