#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# serve.sh [OPTION OF PBFT-ETCD...]: run four new replicas and pbft-etcd in the caller's network
# namespace. Print the gateway's endpoint, and stop everything when standard input is closed.
USER_TEST=$(cd "${0%/*}/../.." && pwd) || exit 1
# shellcheck source=selftests/user/lib.sh
. "$USER_TEST/selftests/user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

new_cluster InlineMax=16384
for i in 0 1 2 3; do start $i --genesis --service mvcc; done
all_ready
start_gateway "$@"
echo "$endpoint"
cat >/dev/null
