#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Every gateway of a cluster from init reports a full store, a missing quorum and a revoked key.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

gateway()
{
	: >"log.$1"
	pbft-etcd -c app/cluster.conf -k "${2:-app/client.key}" -l "./$1.socket" 2>"log.$1" &
	pids="$pids $!"
	logs "$1" listening || bail "pbft-etcd does not start: $(cat "log.$1")"
}

# says GATEWAY PATH PATTERN [OPTION...]: match the answer, which ends with its HTTP status
says()
{
	socket=$1.socket path=$2 pattern=$3
	shift 3
	curl -s --noproxy '*' -w ' %{http_code}' --unix-socket "$socket" "$@" "http://a/$path" >page
	grep -q -e "$pattern" page
}

write() { says a v3/kv/txn "$1" -d "{\"success\":[{\"request_put\":{\"key\":\"aw==\",\"value\":\"$value\"}}]}"; }
signal() { kill "-$1" "$(cat pid.2)" "$(cat pid.3)"; }

# Only a gateway with TLS has the expiry of its certificate.
monitored_metrics_exist()
{
	cat "$USER_TEST"/Documentation/monitoring/* | grep -oE '(pbft_etcd|pbft_client|process)_[a-z_]*' |
		grep -v certificate_expiry | sort -u >used
	says a metrics ' 200$' && [ -s used ] &&
		! sed 's/[ {].*//' page | sort -u | comm -13 - used | sed 's/^/# no /' | grep .
}

skip_without curl
init_cluster
for i in 0 1 2 3; do
	pbftctl join "$(bundle $i)" --userspace --dir "m$i" >"command.$i" && run $i --map-size 1M
done
votes 0 1 2 3 || bail "the cluster does not start"
pbftctl genkey own.key >out
agree client 101 "$(pbftctl pubkey own.key)" || bail "$(cat err)"
cp cluster/cluster.conf app/cluster.conf
gateway a
gateway b own.key
check "the gateways are healthy" within 120 says b health '"true".* 200$'
check "the alerts and the dashboard use only metrics that exist" monitored_metrics_exist

value=$(head -c 45000 /dev/zero | base64 -w0)
within 120 write 'space exceeded' || bail "the store does not fill up"
check "a gateway that has not written reports the full store" within 120 says b health 'NOSPACE.* 503$'
check "it has the alarm" says b v3/maintenance/alarm NOSPACE -d '{}'
check "it has the metric" says b metrics '^pbft_etcd_store_full 1'
check "a probe can exclude that" says b 'health?exclude=NOSPACE&serializable=true' ' 200$'
check "it stays ready for deletions" says b readyz ' 200$'
app compact "$(app revision)"
check "after a compaction it is healthy again without a write" within 120 says b health ' 200$'
check "the alarm has ended at the other gateway too" says a v3/maintenance/alarm '"1"}} 200$' -d '{}'

signal STOP
check "alarms are listed without a quorum" says a v3/maintenance/alarm '"1"}} 200$' -d '{}'
check "a missing quorum is reported" says b health 'no quorum.* 503$'
check "the key is not blamed for it" says b metrics '^pbft_etcd_key_refused 0'
signal CONT
check "that ends with the outage" within 120 says b health ' 200$'

agree revoke 101 || bail "$(cat err)"
check "a revoked key is reported" within 120 says b health 'key of client 101.* revoked.* 503$'
for i in $(seq 40); do app put k "$i"; done
gateway c own.key
check "so it is by a gateway that starts after the replicas have dropped the key" \
	within 120 says c health 'key of client 101.* revoked.* 503$'
for g in b c; do
	check "gateway $g has the metric" within 120 says $g metrics '^pbft_etcd_key_refused 1'
done
done_testing
