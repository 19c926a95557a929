#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Calls of Lock and Campaign that end early leave no key, and observers follow their election.
# shellcheck disable=SC2119,SC2154 # no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

# serve ID ENDPOINT TIMEOUT: start a further gateway
serve()
{
	"$bin/pbft-etcd" -c cluster.conf -k "keys/client-$1.key" -l "$2" --timeout "$3" 2>"log.$1" &
	pids="$pids $!"
	within 60 grep -qs listening "log.$1" || bail "pbft-etcd does not listen: $(cat "log.$1")"
}

needs_modules etcd3 h2
other=127.0.0.1:$((port + 1)) hasty=127.0.0.1:$((port + 2))
start_cluster
start_gateway --timeout 120
serve 102 "$other" 120
serve 103 "$hasty" 2
cases elections.py "$endpoint" "$gateway" "$other" "$hasty" \
	"$replica_0" "$replica_1" "$replica_2" "$replica_3"
check "the gateway has ended" within 60 gone "$gateway"
done_testing
