#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# What the daemons do themselves must need only the replicas' port. Each machine is behind a NAT that
# does not turn its packets back to itself, and a stateless firewall admits no other UDP port.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

PATH=$PATH:/usr/sbin
skip_without nft nsenter ip
[ "$(readlink /proc/self/ns/net)" != "$(readlink "/proc/$PPID/ns/net")" ] ||
	skip_all "this user cannot create a network namespace"

# This namespace is the router, and has the clients. Machine I has the inside address 10.0.I.2.
machine() { echo "203.0.113.$(($1 + 1)):$port"; }
bundle() { echo "cluster/203.0.113.$(($1 + 1))_$port.bundle"; }
is_apart() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }

echo 1 >/proc/sys/net/ipv4/ip_forward
nft -f - <<-END || skip_all "this kernel has no NAT with nftables"
	table ip router {
		chain back { type filter hook prerouting priority -300; }
		chain in { type nat hook prerouting priority -100; }
		chain own { type nat hook output priority -100; }
		chain out { type nat hook postrouting priority 100; }
		chain between { type filter hook forward priority 0; udp dport != $port drop; }
	}
END

# begin I [OPTION...]: connect machine I, and start its daemon with these options
begin()
{
	id=$1 inside=10.0.$1.2 outside=203.0.113.$(($1 + 1))
	shift
	unshare -n sleep 1000 &
	net=$!
	pids="$pids $net"
	within 60 is_apart $net || bail "machine $id gets no network"
	ip -batch - <<-END || bail "machine $id gets no link"
		link add to$id type veth peer name eth0 netns $net
		address add 10.0.$id.1/24 dev to$id
		link set to$id up
		route add $outside via $inside
	END
	nsenter -n -t $net ip -batch - <<-END
		link set lo up
		link set eth0 up
		address add $inside/24 dev eth0
		route add default via 10.0.$id.1
	END
	nft -f - <<-END
		add rule ip router back iifname to$id ip daddr $outside drop
		add rule ip router in ip daddr $outside dnat to $inside
		add rule ip router own ip daddr $outside dnat to $inside
		add rule ip router out ip saddr $inside snat to $outside
	END
	nsenter -n -t $net pbftctl join "$(bundle "$id")" --userspace --dir "m$id" --listen "$inside" \
		>out 2>err || bail "machine $id cannot join: $(cat err)"
	echo "nsenter -n -t $net $(cat out) $*" >"command.$id"
	run "$id"
}

is_gone() { ! app get holder >out 2>err && [ ! -s out ] && ! grep -q 'no answer' err; }
expires() { lease=$(app lease grant 1) && app put --lease "$lease" holder 1 && within 120 is_gone; }

# A tentative reply of its own replica must not convince a daemon, and must not stall it.
init_cluster
begin 0 --tentative
for n in 1 2 3; do begin $n; done
app put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
check "the members get into the state" within 120 has_version "$top_version"
stop 3
check "a lease expires while one machine is down" expires
ctl invite "$(machine 4)" --timeout 120 || bail "no standby: $(cat err)"
begin 4
check "a standby learns the members" logs 4 'fetched the current membership'
check "it replaces that machine" agree replace 3 4
check "it votes" votes 4
stop 1
check "a lease expires with its votes" expires
done_testing
