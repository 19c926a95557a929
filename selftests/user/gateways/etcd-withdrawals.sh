#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Calls of Lock and Campaign that end early leave no key, and observers follow their election.
# shellcheck disable=SC2119,SC2154 # no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

needs_modules etcd3 h2
start_cluster
start_gateway --timeout 3
other=127.0.0.1:$((port + 1))
"$bin/pbft-etcd" -c cluster.conf -k keys/client-102.key -l "$other" 2>other.log &
pids="$pids $!"
within 60 grep -qs listening other.log || bail "pbft-etcd does not listen: $(cat other.log)"
cases elections.py "$endpoint" "$gateway" "$other" "$replica_0" "$replica_1" "$replica_2" "$replica_3"
check "the gateway has ended" within 60 gone "$gateway"
done_testing
