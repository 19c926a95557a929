#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The alerts about pbft-etcd, and about a full store.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

certify()
{
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key \
		-subj /CN=gateway -days "$1" -out tls.crt 2>err
}

put() { post kv/put "{\"key\":\"aw==\",\"value\":\"$1\"}"; }

need openssl
init_cluster
for n in 0 1 2 3; do serve $n --map-size 1M; done
votes 0 1 2 3 || bail "the cluster does not start"
own_key
certify 30
files=100 gateway etcd --tls-cert tls.crt --tls-key tls.key --tls-client-ca tls.crt
shorten_rules
monitor 4 etcd
silent PbftEtcdCertificateExpires PbftEtcdDropsClients PbftEtcdSlow PbftEtcdStoreFull \
	PbftDatabaseFull PbftEtcdKeyRefused

certify 3
fires PbftEtcdCertificateExpires "the certificate has three days left"
certify 30
ends PbftEtcdCertificateExpires
fires PbftEtcdDropsClients "there are too many connections" '' crowd 'GET /version HTTP/1.1'
fires PbftEtcdSlow "calls take 1.5 s" '' slowly put dg==

fires PbftEtcdStoreFull "writes fill the store" '' put "$(head -c 45000 /dev/zero | base64 -w0)"
fires PbftDatabaseFull "writes fill the store"
app compact "$(app revision)"
ends PbftEtcdStoreFull
ends PbftDatabaseFull

stop 2 3
fires PbftEtcdNoQuorum "two replicas are down"
for n in 2 3; do serve $n --map-size 1M; done
ends PbftEtcdNoQuorum
agree revoke 101 || bail "$(cat err)"
fires PbftEtcdKeyRefused "the key is revoked"
stop gateway
fires PbftEtcdDown "the gateway is down"
check "none of these faults was taken for a lie" never 'alertname=~"PbftReplica(Lies|Forges)"'
done_testing
