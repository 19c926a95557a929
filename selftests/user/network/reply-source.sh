#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica that listens on all addresses answers from the address that the client wrote to. The
# client reaches the replicas through a relay, which like a NAT admits nothing else.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

[ "$(ip -o link | wc -l)" = 1 ] || {
	skip "replies leave from the address that the request reached" "no network namespace"
	done_testing
}

no_strays() { ! grep . strays; }

notices()
{
	sed '/^Encrypt/d' relayed.conf >plain.conf
	! client_conf=plain.conf seconds=1 kv 101 get key 2>err && grep -q 'Encrypt = no' err
}

health() { kv 102 status >out 2>&1; }

# suite NAME LOOPBACK SECOND ALL: the replicas listen on ALL, and the relay writes to SECOND
suite()
{
	rm -rf keys db.* ready
	"$bin/pbftctl" genconf --replica "0=$2:7000,1=$2:7001,2=$2:7002,3=$2:7003" --keys keys \
		--clients 100-102 --set Encrypt=yes --set Window=16 --set CheckpointInterval=8 \
		>cluster.conf || bail "genconf failed"
	sed '/^Endpoint/s/:700/:800/' cluster.conf >relayed.conf
	for i in 0 1 2 3; do start $i --genesis --listen "$4:700$i"; done
	python3 "$USER_TEST/selftests/user/network/nat.py" "$2" "$3" 8000:7000 8001:7001 8002:7002 \
		8003:7003 >strays &
	pids="$pids $!"
	all_ready
	within 60 [ -e ready ] || bail "the relay does not start"
	client_conf=relayed.conf seconds=30
	long=$(printf %20000s x)
	check "$1: a write is answered" kv 100 put key "$long"
	check "$1: a reply in fragments arrives" [ "$(kv 100 get key)" = "$long" ]
	check "$1: a health query is answered" within 30 health
	check "$1: a client learns that it must encrypt" within 30 notices
	check "$1: nothing came from another address" no_strays
	stop_all
}

suite IPv4 127.0.0.1 127.0.0.2 0.0.0.0
if ip addr add fd00::2/128 dev lo nodad 2>/dev/null; then
	suite IPv6 '[::1]' '[fd00::2]' '[::]'
else
	skip "IPv6: replies leave from the address that the request reached" "no IPv6"
fi
done_testing
