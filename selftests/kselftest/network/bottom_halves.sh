#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# One call into the core sends at most 256 KiB with bottom halves off, and a work item sends the
# rest. Here that is a PRE-PREPARE of 50,000 bytes for each of six backups.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

TRACE=/sys/kernel/tracing/instances/$NS

# Print whether bottom halves were on or off for the traced messages, each word once. A line's
# first flag is b or D if they were off, and its third is s in a softirq.
bottom_halves()
{
	sed -n 's/^[^#].*\] \([^ ]*\) .*: pbft_.*/\1/p' "$TRACE/trace" |
		awk '{ print /^([bD]|..s)/ ? "off" : "on" }' | sort -u
}

bench()
{
	in_ns c pbft-bench -c "$CONF" --keys "$KEYS" --clients 100 --warmup 0 -t "$WAIT_MAX" "$@"
}

need_module
if [ ! -d /sys/kernel/tracing/events ]; then
	skip "sending with bottom halves off" "this kernel has no tracepoints"
	exit 0
fi
make_net 7
make_conf 7 Timeout=60s BatchBytes=120000 InlineMax=60000 Mtu=16000
start_cluster n n n n n x x

# Replica 6 does not run, so it asks for no retransmission, and gets only the broadcasts.
mkdir "$TRACE"
echo 'out == 1 && peer == 6 && len > 500' >"$TRACE/events/pbft/pbft_pre_prepare/filter"
echo 1 >"$TRACE/events/pbft/pbft_pre_prepare/enable"
check "short requests are answered" bench -n 2 -w 1000/0
check_is "their batches are sent at once" "$(bottom_halves) $(counter 0 tx_deferred)" "off 0"

: >"$TRACE/trace"
check "long requests are answered" bench -n 2 -w 50000/0
check_is "their batches are sent with bottom halves on" "$(bottom_halves)" on
check "they count as deferred" field_is 0 tx_deferred -gt 0
