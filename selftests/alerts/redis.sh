#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The alerts about pbft-redis.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

use() { redis set k value && redis get k; }

need redis-cli
init_cluster --service redis
for n in 0 1 2 3; do serve $n; done
votes 0 1 2 3 || bail "the cluster does not start"
own_key
files=100 gateway redis
shorten_rules
monitor 4 redis
silent PbftRedisDropsClients PbftRedisSlow PbftRedisKeyRefused

fires PbftRedisDropsClients "there are too many connections" '' crowd PING
fires PbftRedisSlow "commands take 1.5 s" '' slowly use
stop 2 3
fires PbftRedisNoQuorum "two replicas are down"
for n in 2 3; do serve $n; done
ends PbftRedisNoQuorum
check "none of these faults was taken for a lie" never 'alertname=~"PbftReplica(Lies|Forges)"'

serve_as byzantine-pbftd 2
fires PbftReplicaForges "a replica forges its replies" 'replica="2"' use
check "no other replica is named" never 'alertname="PbftReplicaForges",replica!="2"'

agree revoke 101 || bail "$(cat err)"
fires PbftRedisKeyRefused "the key is revoked"
stop gateway
fires PbftRedisDown "the gateway is down"
done_testing
