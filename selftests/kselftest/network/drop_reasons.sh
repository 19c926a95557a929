#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The kernel's tracepoint kfree_skb, which dropwatch uses, has a reason for each datagram that the
# module drops, and agrees with the module's counters.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

TRACE=/sys/kernel/tracing/instances/$NS

# le BYTES NUMBER: print a little-endian number in the escapes of printf
le()
{
	for byte in $(seq 0 $(($1 - 1))); do printf '\\%03o' $(($2 >> 8 * byte & 255)); done
}

# forged MAGIC EPOCH BYTES: print so many bytes of a PREPARE from replica 1, with a MAC of zeros
forged()
{
	# shellcheck disable=SC2059 # escapes
	printf "$1\\002\\004\\0\\0$(le 4 80)$(le 4 1)$(le 8 7)$(le 8 "$2")$(le 8 0)$(le 8 1)" |
		cat - /dev/zero | head -c "$3"
}

# dropped COUNTER REASON MAGIC EPOCH BYTES: send such a datagram, and check how it is dropped
dropped()
{
	forged "$3" "$4" "$5" >"$T/datagram"
	: >"$TRACE/trace"
	in_ns c bash -c "cat $T/datagram >/dev/udp/$(address 0)/$PORT"
	check "a datagram counts as $1" wait_field 0 "$1" = 1
	wait_until grep -q 'kfree_skb:' "$TRACE/trace"
	check_is "its reason is $2" "$(sed -n 's/.*kfree_skb:.* reason: //p' "$TRACE/trace")" "$2"
}

need bash
need_module
[ -d /sys/kernel/tracing/events ] || skip_rest "this kernel has no tracepoints"
make_net 4
make_conf 4 Encrypt=no
sed -i 's/^Id = 0x.*/Id = 7/' "$CONF"
KINDS='n x x x'
start_null 0 --genesis || bail "the replica does not start"

# Trace only the calls from the module's code.
awk '$4 == "[pbft]" && $2 ~ /^[tT]$/ { print "0x" $1 }' /proc/kallsyms | sort >"$T/text"
first=$(head -n 1 "$T/text") last=$(tail -n 1 "$T/text")
[ "$first" != "$last" ] || skip_rest "this kernel hides its addresses"
mkdir "$TRACE" || bail "no trace buffer"
echo "location >= $first && location <= $last" >"$TRACE/events/skb/kfree_skb/filter" || bail "no filter"
echo 1 >"$TRACE/events/skb/kfree_skb/enable"

dropped drop_short PKT_TOO_SMALL PBFT 1 20
dropped drop_magic UNHANDLED_PROTO HTTP 1 96
dropped drop_length INVALID_PROTO PBFT 1 95
dropped drop_epoch OTHERHOST PBFT 9 96
dropped drop_mac SOCKET_FILTER PBFT 1 96

ip -n "${NS}0" route add unreachable "$(address 1)"
check "a datagram without a route has the reason IP_OUTNOROUTES" \
	wait_until grep -q 'reason: IP_OUTNOROUTES' "$TRACE/trace"
