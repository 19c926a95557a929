#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# No call of pbft-etcd harms another, and its connections behave as etcd's do.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

needs_modules etcd3 h2
skip_without etcdctl
first_daemon=pbftd
start_cluster
start_gateway --timeout 120 -l "$dir/socket"
cases isolation.py "$endpoint" "$gateway"
check "etcdctl reaches a Unix socket by its whole path" prints OK \
	etcdctl --endpoints "unix://$dir/socket" --dial-timeout 120s --command-timeout 120s put k v
cases connections.py "$endpoint" "$gateway" "$replica_2" "$replica_3"
within 60 gone "$gateway" && wait "$gateway"
ok $? "the gateway then exits with status 0"
done_testing
