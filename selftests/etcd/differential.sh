#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Compare pbft-etcd with etcd itself, on COUNT random requests from SEED. ETCD names its program.
# shellcheck disable=SC2119 # no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

skip_without "${ETCD:-etcd}"
needs_modules etcd3
seed=${SEED:-$$}
echo "# SEED=$seed"
start_cluster
start_gateway
start_etcd
cases differential.py "$endpoint" "$etcd" "$seed" "${COUNT:-5000}"
done_testing
