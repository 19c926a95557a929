#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A gateway that keeps running recovers from a cold copy, a stale NAT entry and a small MTU.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

ask() { curl -sN --noproxy '*' -m 150 --unix-socket socket "$@"; }
put() { ask http://a/v3/kv/put -d "{\"key\":\"YQ==\",\"value\":\"${1:-YQ==}\"}" | grep -q revision; }
healthy() { ask http://a/health | grep -q '"true"'; }
drop()
{
	nft flush ruleset && nft add table inet path &&
		nft add chain inet path in '{ type filter hook prerouting priority -500; }' &&
		nft add rule inet path in "$@" drop
}
start_machines() { for n in 0 1 2 3; do run $n; done; }

skip_without curl nft ss
[ "$(ip -o link | wc -l)" = 1 ] || skip_all "it needs a network namespace"
ip link set lo mtu 1500 gso_max_segs 1
# Replies expire after TimeoutMax, which is here before the client gives a request up.
join_all --set Timeout=500ms --set TimeoutMax=4s
within 120 has_version "$top_version" || bail "the cluster does not reach version $top_version"
pbft-etcd -c app/cluster.conf -k app/client.key -l ./socket --timeout 3 2>log.gateway &
gateway=$!
pids="$pids $!"
logs gateway listening || bail "the gateway does not start"

stop 0 1 2 3 && mkdir copy && cp -a m? copy && start_machines
# This gateway's clients never write.
pbft-etcd -c app/cluster.conf -k app/client.key -l ./reader 2>log.reader &
reader=$!
pids="$pids $!"
logs reader listening || bail "the second gateway does not start"
curl -sN --noproxy '*' -m 300 --unix-socket reader http://a/v3/watch -d '{"create_request":{"key":"YQ=="}}' >seen &
pids="$pids $!"
pbft-kv -c app/cluster.conf -k app/client.key watch a --rev 2 >watched 2>&1 &
watcher=$!
pids="$pids $!"
within 120 grep -q created seen || bail "the second gateway does not watch"
for n in 1 2 3 4 5; do within 120 put || bail "the gateway does not write"; done
{ within 120 put bGFzdA== && within 120 grep -q bGFzdA== seen && within 120 grep -q last watched; } ||
	bail "the watchers get no events"
ask http://a/v3/watch -d '{"create_request":{"key":"YQ=="}}' >events &
pids="$pids $!"
within 120 grep -q created events || bail "no watch"
# The gateway is stopped, so that it first meets a cluster that has passed its revision again.
kill -STOP $gateway $reader $watcher
stop 0 1 2 3 && rm -r m? && mv copy/* . && start_machines
for n in $(seq 20); do app put other "$n" || bail "new clients are not served"; done
kill -CONT $gateway $reader $watcher
healthy
check_is "after a cold copy, /health is false although reads work" $? 1
check "the gateway writes again" within 120 put
check "its watch has ended as compacted" within 120 grep -q compact_revision events
check "so has that of a gateway whose clients only read" within 120 grep -q compact_revision seen
check "and that of a program that only reads" within 120 grep -q compacted watched
check "it is healthy then" within 120 healthy

from_port=$(ss -Huanp | sed -n "/pid=$gateway,/s/^[^:]*:\([0-9]*\) .*/\1/p")
drop udp sport "$from_port" || skip_all "nft does not work"
check "it leaves a port whose datagrams are dropped" within 120 put

app put c "$(head -c 3000 /dev/zero | tr '\0' x)" || bail "no answer"
drop meta l4proto udp meta length gt 1280
large=$(head -c 3000 /dev/zero | base64 -w 0)
put "$large"
check_is "a large request is lost on a path with a small MTU" $? 1
check "small ones pass again" within 120 put
# This request is small, and its result is large.
txn() { ask http://a/v3/kv/txn -d '{"success":[{"request_put":{"key":"Yg=="}},{"request_range":{"key":"Yw=="}}]}' >out; }
keeps_serving() { for _ in $(seq 100); do within 120 put || return; done; }
txn
check "a large result that is lost does not block the client" keeps_serving
# All replicas answer a retransmission with the whole result, so not even its digest arrives.
nft "add table inet outage; add chain inet outage in { type filter hook prerouting priority -500; }
	add rule inet outage in udp sport != $port drop" || bail "nft fails"
txn
nft delete table inet outage
check "nor does that of a retransmitted request" keeps_serving
check "Mtu can be lowered over that path" agree set Mtu=1200
check "large ones pass then" within 120 put "$large"
done_testing
