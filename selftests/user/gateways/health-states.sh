#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Both gateways give the same account of each state of the cluster, by /readyz, a gauge and the log.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

pages=127.0.1.1:$port
crowd=2002-2151

# The situations, in their order: the function that causes it, /readyz, cluster_up, and the log.
table='
serving| 200$|1|listening
no_quorum|no quorum.* 503$|0|has not answered for 5 s.*no quorum
no_primary|order no writes.* 503$|0|order no writes
serving_again| 200$|1|answers again
revoked|key of client 2000 is revoked.* 503$|0|all requests fail: the key
share_used_up| 200$|1|role of client 2001 has used up its share
wrong_service|service is not.* 503$|0|does not run the service'

signal() { how=$1 && shift && for m; do kill "-$how" "$(cat "pid.$m")"; done; }

# gateway PROGRAM KEY
gateway()
{
	: >log.gateway
	"$1" -c cluster/cluster.conf -k "$2" -l ./socket --listen-metrics "$pages" 2>log.gateway &
	echo $! >pid.gateway
	pids="$pids $!"
	logs gateway listening || bail "$1 does not start: $(cat log.gateway)"
}

serving() { gateway "$program" keys/client-2000.key; }
no_quorum() { signal STOP 0 1; }
no_primary() { signal CONT 1; }
serving_again() { signal CONT 0; }
# Replicas answer a revoked key for only 2 * Window batches, so this comes before the crowd's load.
revoked() { agree revoke 2000; }
wrong_service() { signal KILL crowd && stop gateway && gateway "$other" app/client.key; }

# Each of these puts earns the role a rest of 50 ms or more, and the gateway waits for them all.
share_used_up()
{
	stop gateway && gateway "$program" keys/client-2001.key && agree share crowd 1 || return
	pbft-bench -c cluster/cluster.conf --keys keys --clients "$crowd" -w put --value-size 50000 \
		--key-space 10 -s 600 -t 600 >log.crowd 2>&1 &
	echo $! >pid.crowd
	pids="$pids $!"
}

says()
{
	curl -s --noproxy '*' -m 60 -w ' %{http_code}' "$pages/$1" | tr '\n' ' ' >page
	grep -q -e "$2" page
}

shows() { says readyz "$1" && says metrics "_cluster_up $2 " && grep -q -e "$3" log.gateway; }

# follows PROGRAM SERVICE OTHER: go through the table. No view change ends the wait for the primary.
follows()
{
	program=$1 other=$3
	mkdir "$dir/$1" && cd "$dir/$1" || exit 1
	join_all --service "$2" --set Timeout=5min
	client_ids=2000-${crowd#*-} new_cluster
	# shellcheck disable=SC2046 # words
	agree allow crowd write '*' $(awk '/^\[/ { client = /Client/ }
		client && /^Id/ { id = $3 }
		client && /^PublicKey/ { print "client", id, $3, "assign", id, "crowd" }' cluster.conf) ||
		bail "no role can be given: $(cat err)"
	while IFS='|' read -r situation ready up logged <&3; do
		[ -n "$situation" ] || continue
		"$situation" && within 120 shows "$ready" "$up" "$logged"
		ok $? "$program: $situation" log.gateway || diag "$(cat page)"
	done 3<<-END
	$table
	END
	# With this Timeout, an orderly stop of the replicas can be slow.
	signal KILL 0 1 2 3 && stop_all 2>/dev/null
}

skip_without curl
follows pbft-etcd mvcc pbft-redis
follows pbft-redis redis pbft-etcd
done_testing
