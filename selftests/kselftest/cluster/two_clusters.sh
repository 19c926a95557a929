#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Two clusters in the same namespaces must not accept each other's messages.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
NAME=a PORT=7000
make_conf 4 CheckpointInterval=16 Window=64
conf_a=$CONF keys_a=$KEYS
start_cluster k k k k
NAME=b PORT=7001
make_conf 4 CheckpointInterval=16 Window=64
conf_b=$CONF keys_b=$KEYS
start_cluster k k k k

on()
{
	NAME=$1
	eval "CONF=\$conf_$1 KEYS=\$keys_$1"
	shift
	"$@"
}

check "cluster a stores a value" on a kv put alpha of-a
check "cluster b stores a value" on b kv put alpha of-b
check_is "cluster a returns its own value" "$(on a kv get alpha)" of-a
check_is "cluster b returns its own value" "$(on b kv get alpha)" of-b
check_is "show lists the instances of both clusters" \
	"$(in_ns 0 pbftctl show | grep -c '^instance')" 2

# Point a client of cluster b at the replicas of cluster a, which must drop its requests.
on b records "$T/x.rec" 1 1
sed 's/:7001/:7000/' "$conf_b" >"$T/crossed.conf"
before=$(on a counter 0 drop_cluster)
in_ns c pbft-kv -c "$T/crossed.conf" -i 100 -k "$keys_b/client-100.key" -q -t 3 put alpha crossed >/dev/null 2>&1
check_is "the replicas of cluster a do not answer a client of cluster b" $? 3
after=$(on a counter 0 drop_cluster)
[ "${after:-0}" -gt "${before:-0}" ]
ok $? "cluster a counts the dropped messages (${before:-none} to ${after:-none})"
check_is "the client of cluster b has not changed the value in cluster a" \
	"$(on a kv get alpha)" of-a
check "an instance of cluster a is deleted" in_ns 0 pbftctl del a
check "cluster b still serves after the deletion" on b kv put beta two
check_is "show lists one instance after the deletion" \
	"$(in_ns 0 pbftctl show | grep -c '^instance')" 1
