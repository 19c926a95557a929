#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A message whose copies exceed the budget for one call into the core is sent by a work item, with
# bottom halves on. Short messages are still sent at once.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

TRACE=/sys/kernel/tracing/instances/$NS

# Print the distinct states in which the traced messages were sent. The first of a line's flags
# is b or D if bottom halves were off, and the third is s in a softirq.
contexts()
{
	sed -n 's/.*\] \([^ ]*\) .*/\1/p' "$TRACE/trace" | sed 's/^[bD].*\|^..s.*/off/; t; s/.*/on/' |
		sort -u
}

need_module
if [ ! -d /sys/kernel/tracing/events ]; then
	ok 0 "sending with bottom halves off # SKIP this kernel has no tracepoints"
	exit 0
fi
make_net 7
make_conf 7 Timeout=60s
start_cluster k k k k k x x
check "a short record is stored" kv put short 1
check "no message was deferred for it" field_is 0 tx_deferred = 0

# Six copies of a PRE-PREPARE with 50,000 bytes exceed 256 KiB. The copies for the replicas that do
# not run are never retransmitted, so each of those belongs to such a broadcast.
mkdir "$TRACE"
echo 'out == 1 && peer == 6 && len > 50000' >"$TRACE/events/pbft/pbft_pre_prepare/filter"
echo 1 >"$TRACE/events/pbft/pbft_pre_prepare/enable"
records "$T/long.rec" 1 4 50000
check "long records are stored" kv load "$T/long.rec"
check "their batches were deferred" field_is 0 tx_deferred -gt 0
check_is "they were sent with bottom halves on" "$(contexts)" on
rmdir "$TRACE"
check "every record is there" kv verify "$T/long.rec"
