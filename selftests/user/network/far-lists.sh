#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Lists and lagging watches of many megabytes pass a lossy link and a short queue, beside a writer,
# and their reads are not ordered.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libfar.sh
. "$USER_TEST/selftests/user/libfar.sh"
# shellcheck source=selftests/etcd/lib-bulk.sh
. "$USER_TEST/selftests/etcd/lib-bulk.sh"

# read_all TEXT: run each kind of reader. The writer's transactions are the only ones to be ordered.
read_all()
{
	ordered=$(($(counter ops) - $(app get writes))) reads=$(counter reads)
	during "$1" lists.py "$endpoint" pbft-kv gateway_list gateway_pages gateway_watch kv_range \
		kv_dump python_range python_list
	ordered=$(($(counter ops) - $(app get writes) - ordered)) reads=$(($(counter reads) - reads))
	diag "$ordered requests were ordered beside the writes, and $reads were reads"
	check "$1: under 2 percent of the reads are ordered" [ $((ordered * 50)) -lt $reads ]
}

has_dropped() { far tc -s qdisc show dev far | grep 'dropped [1-9]'; }

skip_without tc
join_far
serve gateway "$bin" "$endpoint"
cases lists.py "$endpoint" pbft-kv fill

set_link 2 1
read_all "with 1 percent loss"

set_link 1 0
if far tc qdisc add dev far root tbf rate 100mbit burst 8k limit 32k; then
	read_all "behind a queue of 32 KB"
	check "that queue has overflowed" has_dropped
else
	skip "lists behind a short queue" "this kernel has no tbf"
fi
done_testing
