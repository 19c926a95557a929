#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# An instance that listens on all addresses answers from the one that the client wrote to. The
# endpoints are addresses that the routes would not choose, and the client's host drops what comes
# from any other, as a stateful firewall would.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# preferred I: print the address from which replica I's route sends to the client
preferred()
{
	address $(($1 + 20))
}

# Make the client's host drop what comes from the preferred addresses. The rule that delivers to
# local addresses must move behind the new ones.
filter()
{
	for id in 0 1 2 3; do
		echo "rule add pref 10 from $(preferred $id) iif eth0 blackhole"
	done >"$T/rules"
	printf 'rule add pref 20 lookup local\nrule del pref 0\n' >>"$T/rules"
	ip "-$FAMILY" -n "${NS}c" -batch "$T/rules"
}

notices()
{
	sed '/^Encrypt/d' "$CONF" >"$T/plain.conf"
	refused 'Encrypt = no' in_ns c pbft-kv -c "$T/plain.conf" -k "$KEYS/client-101.key" -t 2 get key
}

# suite ALL PREFIX [OPTION]: the instances listen on ALL, and OPTION goes to ip addr add
suite()
{
	make_net 4
	make_conf 4 Encrypt=yes Timeout=60s ${MAC:+"Mac=$MAC"}
	KINDS='k k k k'
	# The neighbour entry is static, because neighbour discovery would use the preferred address.
	for id in 0 1 2 3; do
		ip -n "$NS$id" -batch - <<-END || bail "replica $id gets no second address"
		addr add $(preferred $id)/$2 dev eth0 ${3-}
		route add $(address c) dev eth0 src $(preferred $id)
		neigh replace $(address c) dev eth0 lladdr $(in_ns c cat /sys/class/net/eth0/address)
		END
	done
	filter || bail "this kernel has no routing rules"
	PBFTD_OPTIONS="--listen $1"
	for_kind k kernel_setconf --listen "$1"
	for_kind k kernel_up --genesis
	for_kind k start_daemon
	wait_all wait_active
	records "$T/long.rec" 1 2 20000
	check "IPv$FAMILY: writes are answered" kv load "$T/long.rec"
	check "IPv$FAMILY: replies in fragments arrive" kv verify "$T/long.rec"
	check "IPv$FAMILY: a health query is answered" wait_until kv_as 102 status
	check "IPv$FAMILY: a client learns that it must encrypt" wait_until notices
	cleanup
	rm -rf "$KEYS" "$T/$NAME"-db*
}

need_module
WAIT_MAX=$DEADLINE MAC=
suite 0.0.0.0 24
# An older cluster that has turned encryption on still has this MAC.
FAMILY=6 MAC=siphash128
suite '[::]' 64 nodad
