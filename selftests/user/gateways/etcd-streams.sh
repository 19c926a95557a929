#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A thousand watches or renewals on one stream need few requests to the replicas, which are 20 ms
# away, and the stream's responses keep their order.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libfar.sh
. "$USER_TEST/selftests/user/libfar.sh"
# shellcheck source=selftests/etcd/lib-roles.sh
. "$USER_TEST/selftests/etcd/lib-roles.sh"
# shellcheck source=selftests/etcd/lib-bulk.sh
. "$USER_TEST/selftests/etcd/lib-bulk.sh"

# at_most NAME NUMBER LIMIT: a test that shows its count
at_most() { diag "$1: $2" && check "$1: at most $3" [ "$2" -le "$3" ]; }

join_far
serve gateway "$bin" "$endpoint"
start_tenant kubernetes "$kubernetes"
cases streams.py "$endpoint" agents
set_link 10 0

for at in "$endpoint" "$kubernetes"; do
	[ "$at" = "$endpoint" ] && who="without a role" || who="with a role"
	requests=$(($(counter ops) + $(counter reads))) bytes=$(received)
	during "$who" streams.py "$at" resume
	at_most "requests for 1000 watches" $(($(counter ops) + $(counter reads) - requests)) 200
	at_most "KB received, of a history of 5000" $((($(received) - bytes) / 1000)) 1500
done
cases streams.py "$kubernetes" mixture

# While leases are renewed, each of the four daemons orders up to four ticks a second.
cases streams.py "$endpoint" grant
began=$(date +%s) requests=$(counter ops)
cases streams.py "$endpoint" renew
requests=$(($(counter ops) - requests)) ticks=$((16 * ($(date +%s) - began + 1)))
diag "$requests operations were ordered, of which up to $ticks are ticks"
check "1049 renewals need at most 50 operations" [ $((requests - ticks)) -le 50 ]
done_testing
