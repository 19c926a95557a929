#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-redis reports a missing quorum and a revoked key by PING, its pages and its log.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

pages=127.0.1.1:$port

replies() { pattern=$1 && shift && redis-cli -s socket "$@" 2>&1 | grep -q -e "$pattern"; }
signal() { kill "-$1" "$(cat pid.2)" "$(cat pid.3)"; }

# says PATH PATTERN [OPTION...]: match the page, which ends with its HTTP status
says()
{
	path=$1 pattern=$2
	shift 2
	curl -s --noproxy '*' -m 60 -w ' %{http_code}' "$@" "$pages/$path" >page
	tr '\n' ' ' <page | grep -q -e "$pattern"
}

monitored_metrics_exist()
{
	cat "$USER_TEST"/Documentation/monitoring/* | grep -oE '(pbft_redis|pbft_client|process)_[a-z_]*' |
		sort -u >used
	says metrics ' 200$' && [ -s used ] &&
		! sed 's/[ {].*//' page | sort -u | comm -13 - used | sed 's/^/# no /' | grep .
}

skip_without curl redis-cli
join_all --service redis
pbftctl genkey own.key >out
agree client 101 "$(pbftctl pubkey own.key)" allow web write web/ assign 101 web || bail "$(cat err)"
cp cluster/cluster.conf app/cluster.conf
pbft-redis -c app/cluster.conf -k own.key -l ./socket --listen-metrics "$pages" 2>log.gateway &
echo $! >pid.gateway
pids="$pids $!"
logs gateway listening || bail "pbft-redis does not start: $(cat log.gateway)"

check "a gateway with a role is healthy" within 120 says health '^ok  200$'
check "it answers PING" replies PONG ping
check "it executes a command" replies OK set web/k value
check "the metrics count the commands and the request" \
	says metrics 'cluster_up 1 .*commands_total 2 .*duration_seconds_count 1 '
check "INFO works without the right to all keys" replies pbft_cluster_up:1 info
check "the alerts and the dashboard use only metrics that exist" monitored_metrics_exist
check "another page is not found" says nothing ' 404$'
check "the pages can only be read" says metrics ' 405$' -X POST

signal STOP
check "INFO is answered when an outage begins" replies redis_version info
check "/health reports a missing quorum" within 120 says health 'no quorum.* 503$'
check "so does PING" within 120 replies '^MASTERDOWN no quorum' ping
check "so does the log" logs gateway 'has not answered for 5 s'
check "so do the metrics, which do not blame the key" says metrics 'cluster_up 0 .*key_refused 0'
check "the gateway is still live" says livez ' 200$'
signal CONT
check "PING works again after the outage" within 120 replies PONG ping
check "the log has its end" logs gateway 'answers again'
check "the gateway is ready again" within 120 says readyz ' 200$'

agree revoke 101 || bail "$(cat err)"
check "PING reports a revoked key" within 120 replies '^MASTERDOWN .*key of client 101.* revoked' ping
check "so do the metrics" says metrics 'cluster_up 0 .*key_refused 1'
check "so does /health" says health 'revoked.* 503$'
stop gateway
check "the gateway stops cleanly" wait "$(cat pid.gateway)"
done_testing
