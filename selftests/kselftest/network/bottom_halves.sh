#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# One call into the core sends at most 256 KiB with bottom halves off, and a work item sends the
# rest. Here the null service answers a whole batch at once, with 60,000 bytes for each request.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

TRACE=/sys/kernel/tracing/instances/$NS

# Print the most replies that were sent with bottom halves off between two received messages, and
# how many were sent with them on. A line's first flag is b or D if they were off, and its third
# is s in a softirq.
replies()
{
	sed -n 's/^[^#].*\] \([^ ]*\) .*: pbft_/\1 /p' "$TRACE/trace" | awk '
		$4 == "from" { run = 0 }
		$2 != "reply:" { next }
		$1 !~ /^([bD]|..s)/ { on++; next }
		++run > most { most = run }
		END { print most + 0, on + 0 }'
}

bench()
{
	in_ns c pbft-bench -c "$CONF" --keys "$KEYS" --clients 100 --warmup 0 -t "$WAIT_MAX" "$@"
}

need_module
if [ ! -d /sys/kernel/tracing/events ]; then
	ok 0 "sending with bottom halves off # SKIP this kernel has no tracepoints"
	exit 0
fi
make_net 4
make_conf 4 Timeout=60s Mtu=16000
KINDS='n n n n'
for id in 0 1 2 3; do
	kernel_setconf $id --service null --null-reply 60000 || bail "replica $id is not configured"
done
for_kind n kernel_up --genesis
wait_all wait_active
check "single requests are answered" bench -n 2
check "no reply was deferred for them" field_is 1 tx_deferred = 0

mkdir "$TRACE"
for event in request pre_prepare prepare commit reply other; do
	echo 'self == 1' >"$TRACE/events/pbft/pbft_$event/filter"
	echo 1 >"$TRACE/events/pbft/pbft_$event/enable"
done
check "concurrent requests are answered" bench -n 48 -d 16
replies >"$T/replies"
rmdir "$TRACE"
read -r most on <"$T/replies"
diag "at most $most replies in a row with bottom halves off, and $on with them on"
check "at most four replies are sent in a row with bottom halves off" [ "$most" -le 4 ]
check "the others are sent with bottom halves on" [ "$on" -gt 0 ]
check "they are counted" field_is 1 tx_deferred -gt 0
