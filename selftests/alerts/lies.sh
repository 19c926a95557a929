#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Replica 2 lies in one way after the other. It is named each time, and no other replica is.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

use() { post kv/put '{"key":"aw==","value":"dg=="}' && post kv/range '{"key":"aw=="}'; }

# Let replica 3 miss more than a window of writes, so that it fetches their pages.
fall_behind()
{
	stop 3
	for i in $(seq 40); do app put "key-$i-$(date +%N)" value; done
	serve 3
	votes 3
}

init_cluster
for n in 0 1 2 3; do serve $n; done
votes 0 1 2 3 || bail "the cluster does not start"
gateway etcd
shorten_rules
monitor 4 etcd
fall_behind
check "correct replicas have served a state" within 120 holds "pbft_state_fetches_total{$(on 3)} > 0"
silent PbftReplicaLies PbftReplicaForges

LIES=votes serve_as two-faced-pbftd 2
fires PbftReplicaLies "a replica contradicts its votes" 'peer="2",kind="vote"'
check "its text names the replica and the recipe" says 'false vote from replica 2.*broken into'
check "that is no wrong checkpoint or page" never 'kind=~"checkpoint|page"'
LIES=checkpoints serve_as two-faced-pbftd 2
for n in 0 1 3; do
	fires PbftReplicaLies "replica $n gets a wrong checkpoint" "peer=\"2\",kind=\"checkpoint\",$(on $n)"
done
LIES=pages serve_as two-faced-pbftd 2
fires PbftReplicaLies "a replica forges pages" "peer=\"2\",kind=\"page\",$(on 3)" fall_behind
check "the log names it too" logs 3 'replica 2 has sent a part of the state'

BYZANTINE=forge serve_as byzantine-pbftd 2
fires PbftReplicaForges "a replica forges its replies" 'replica="2"' use
check "its text names the machine and the recipe" says 'Replica 2 (127.0.0.3.*broken into'
check "no replica has named another one" never 'alertname="PbftReplicaLies",peer!="2"'
check "nor has the gateway" never 'alertname="PbftReplicaForges",replica!="2"'
serve_as pbftd 2
ends PbftReplicaLies
ends PbftReplicaForges
done_testing
