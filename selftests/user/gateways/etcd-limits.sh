#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-etcd logs each request that it refuses for a limit, and names the limit. selftests/etcd/large.sh
# has the limit on a response.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

needs_modules etcd3
first_daemon=pbftd
start_cluster --map-size 8M
within 120 grep -q "cluster version is now $top_version" log.0 || bail "the version does not rise"
start_gateway --timeout 120 --max-txn-ops 110
cases limits.py "$endpoint" gateway.log
done_testing
