#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Python's clients of etcd, watch streams and the JSON API, while the primary forges results.
# shellcheck disable=SC2119 # no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

needs_modules etcd3 etcd3gw
start_cluster
start_gateway --watch-progress-notify-interval 200ms
cases watches.py "$endpoint"
cases libraries.py "$endpoint" "$replica_0"
done_testing
