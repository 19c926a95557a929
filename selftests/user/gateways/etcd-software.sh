#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# What etcd's tools, alerts and service managers expect of the gateway.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

ask() { curl -s --noproxy '*' -m 120 --unix-socket socket "$@"; }
has_metric() { ask http://a/metrics | grep -q "^$1"; }
gateway() { pbft-etcd -c app/cluster.conf -k app/client.key "$@"; }
# authority NAME; certificate NAME AUTHORITY: without identifiers of keys, and all authorities have one name
new_key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
# shellcheck disable=SC2086 # several words
authority() { openssl req -x509 $new_key -subj /CN=ca -keyout "$1.key" -out "$1.crt" 2>/dev/null; }
certificate()
{
	printf '%s\n' authorityKeyIdentifier=none subjectKeyIdentifier=none subjectAltName=IP:127.0.0.1 >plain
	# shellcheck disable=SC2086
	openssl req -new $new_key -subj "/CN=$1" -keyout "$1.key" 2>/dev/null |
		openssl x509 -req -CA "$2.crt" -CAkey "$2.key" -extfile plain -out "$1.crt" 2>/dev/null
}
served()
{
	curl -sf -o /dev/null --noproxy '*' -m 120 --cacert old-ca.crt --cert "$1.crt" --key "$1.key" \
		"https://127.0.0.1:$port/version"
}

skip_without curl openssl
init_cluster
for n in 0 1 2 3; do join_machine $n; done
for ca in old new foreign; do authority $ca-ca && certificate $ca $ca-ca; done
cat old-ca.crt new-ca.crt >both.crt
port=$((port + 1))
pbft-etcd -c app/cluster.conf -k app/client.key -l ./socket -l "127.0.0.1:$port" --tls-cert old.crt \
	--tls-key old.key --tls-client-ca both.crt --auto-compaction-retention 1h30m0s 2>log.gateway &
pids="$pids $!"
check "an option takes a time as Go prints it" logs gateway listening
check "but no sum without a unit" exits 2 'time' gateway --auto-compaction-retention 1h30

ask http://a/v3/maintenance/status -d '{}' >status
check "an empty store has a size" grep -q '"dbSize":"[1-9]' status
check "the cluster id is that of the cluster file" \
	grep -q "\"cluster_id\":\"$(printf %u "$(sed -n '2s/Id = //p' cluster/cluster.conf)")\"" status
for metric in 'etcd_server_has_leader 1' etcd_mvcc_db_total_size_in_bytes \
	'etcd_server_quota_backend_bytes [1-9]' \
	'grpc_server_handled_total{grpc_code="OK",grpc_method="Status",grpc_service="etcdserverpb.Maintenance",grpc_type="unary"} 1'; do
	check "there is the metric ${metric%%[ \{]*}" within 120 has_metric "$metric"
done

served old && served new
ok $? "the clients of two authorities with one name are served"
served foreign
check "that of a third is not" [ $? != 0 ]
check "the log does not blame the gateway's certificate" sh -c '! grep -q "may not accept" log.gateway'

unit=$USER_TEST/scripts/packaging/systemd/pbft-etcd.service
for program in 'pbft-etcd -l ./other --listen-metrics 192.0.2.1:2381' 'pbft-redis -l ./socket'; do
	$program -c app/cluster.conf -k app/client.key 2>err
	status=$?
	check "${program%% *} is restarted if it cannot listen yet" \
		sh -c "[ $status != 0 ] && ! grep -q '^RestartPreventExitStatus=.*$status' $unit"
done
done_testing
