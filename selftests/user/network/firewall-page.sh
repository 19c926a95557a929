#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The rules of Documentation/operate/firewall.rst keep a flood from displacing the replicas' datagrams.
# The flooded replica is stopped, so that its socket fills however fast the machine is.
# shellcheck disable=SC2317,SC2119 # functions are called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# The bytes in the socket of machine 3, and the datagrams that have found no room there.
queued() { ss -Huan "src $(machine 3)" | awk '{ print $2 }'; }
lost() { ss -Huanm "src $(machine 3)" | sed -n 's/.*,d\([0-9]*\)).*/\1/p'; }
drained() { [ "$(queued)" = 0 ]; }
stopped() { grep -q '^State:.T' "/proc/$(cat pid.3)/status"; }
dropped() { nft list chain ip pbft input | sed -n "s/.*@$1 .* counter packets \([0-9]*\).*/\1/p"; }

# Stop machine 3 and flood it. Set $took to the flood's ms, and $before to the earlier losses.
flood()
{
	kill -CONT "$(cat pid.3)" && within 120 drained || return
	before=$(lost)
	kill -STOP "$(cat pid.3)" && within 120 stopped &&
		took=$(python3 "$USER_TEST/selftests/user/network/flood.py" 127.0.0.9 "$(machine 3)")
}

# A sender that a busy machine has slowed to the rule's rate is no flood, so try again.
fast_flood()
{
	for _ in $(seq 100); do
		flood || bail "the flood has failed"
		[ "$took" -gt 80 ] || return 0
	done
	return 1
}

# Let the other replicas order requests, for which they send their votes to machine 3 too.
work() { for i in 1 2 3 4 5; do app put key $i || bail "the cluster does not answer"; done; }

PATH=$PATH:/usr/sbin
skip_without nft ss python3
[ "$(readlink /proc/$$/ns/net)" != "$(readlink /proc/$PPID/ns/net)" ] ||
	skip_all "the test has no network namespace of its own"
[ "$(cat /proc/sys/net/core/rmem_max)" -ge 4194304 ] ||
	skip_all "net.core.rmem_max is below the 4 MiB that a replica asks for"
nft 'add table ip probe; delete table ip probe' || skip_all "this kernel has no nftables"

# Only the two definitions are the reader's to change.
sed -n '/^    define replicas/,/^    }/s/^    //p' "$USER_TEST/Documentation/operate/firewall.rst" |
	sed "/^define/{ s/192\.0\.2\./127.0.0./g; s/7100/$port/; }" >flood.nft
trap 'kill -CONT "$(cat pid.3)"; finish' EXIT
join_all
votes 0 1 2 3 || bail "the replicas do not vote"

flood || bail "the flood has failed"
check "without the rules, a flood fills the socket" [ "$(lost)" -gt "$before" ]
before=$(lost)
work
check "the datagrams that follow it are lost" [ "$(lost)" -ge $((before + 15)) ]

check "the rules load" nft -f flood.nft
check "they replace themselves" nft -f flood.nft
if fast_flood; then
	bytes=$(queued)
	work
	check "with the rules, the datagrams that follow a flood arrive" [ "$(queued)" -gt "$bytes" ]
	check_is "the socket has lost none" "$(lost)" "$before"
	check "the rules have dropped most of the flood" [ "$(dropped others)" -gt 2000 ]
	check_is "they have dropped nothing from a replica" "$(dropped peers)" 0
else
	skip "the rules stop a flood" "this machine cannot send 5000 datagrams in 80 ms"
fi

sed 's/\<ip\>/ip6/g; s/ipv4_addr/ipv6_addr/; s/127\.0\.0\./fd00::/g' flood.nft >flood6.nft
check "the rules load with the page's changes for IPv6" nft -f flood6.nft
done_testing
