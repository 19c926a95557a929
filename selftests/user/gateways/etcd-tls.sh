#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-etcd follows renewed certificates, explains failed handshakes, and serves probes.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

# issue NAME AUTHORITY [DAYS]: create NAME.crt and NAME.key. With -1 days the certificate has expired.
issue()
{
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" \
		-subj "/CN=$1" -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:true 2>err |
		openssl x509 -req -copy_extensions copy -CA "$2.crt" -CAkey "$2.key" -days "${3:-30}" \
			-out "$1.crt" 2>err
}

as() { get --cacert chain.crt --cert "$1.crt" --key "$1.key" "https://$endpoint/version" >out; }
logs() { within 60 grep -q -e "$1" gateway.log; }
refused() { ! as "$1" 2>err && logs "$2"; }
probe() { get -o out "http://127.0.0.1:$((port + 1))/$1" && grep -q "$2" out; }

serves()
{
	[ "$(openssl s_client -connect "$endpoint" </dev/null 2>err | openssl x509)" = "$(cat "$1")" ]
}

skip_without curl openssl
certificate root
issue store root && issue sibling root && issue server store && issue client store &&
	issue other sibling && issue expired store -1 && issue renewed store
ok $? "the certificates are made"
cat store.crt root.crt >chain.crt
cat sibling.crt >>other.crt
new_cluster
start_gateway --tls-cert server.crt --tls-key server.key --tls-client-ca store.crt \
	--listen-metrics "0.0.0.0:$((port + 1))" -l ./socket
check "a client of an intermediate authority is served" as client
check "a client of its sibling is refused, and the log names the issuer" \
	refused other '127.0.0.1:.*issuer.*CN=sibling'
check "the log names an expired client certificate" refused expired 'has expired: /CN=expired'
get --cacert chain.crt "https://$endpoint/version" 2>err
check "the log explains a missing certificate" logs 'has sent no certificate'
get "http://$endpoint/version" 2>err
check "the log explains a client without TLS" logs 'does not use TLS'
check "TLS also works on a Unix socket" get -o out --unix-socket socket --cacert chain.crt \
	--cert client.crt --key client.key https://127.0.0.1/version

probe metrics '^pbft_etcd_tls_certificate_expiry_seconds [1-9]'
ok $? "a probe without a certificate gets the metrics"
probe v3/kv/range 'only health and metrics'
ok $? "a probe gets no data"

cp server.crt old.crt
cp renewed.crt server.crt
check "a certificate without its key leaves the old one in use" serves old.crt
mv renewed.key server.key
kill -HUP "$gateway"
check "the renewed certificate is served, and SIGHUP does no harm" serves renewed.crt
cp store.crt old.crt
iconv -t utf-16 sibling.crt >>store.crt
check "an authority in UTF-16 is not skipped silently" logs 'store.crt: .*UTF-16'
cat old.crt sibling.crt >store.crt
check "a further authority needs no restart" as other
cp expired.key server.key && cp expired.crt server.crt
check "the log says that the gateway's certificate has expired" logs "gateway's certificate has expired"
check "the log explains a client that refuses it" refused client 'the client has ended TLS'

kill "$gateway" && within 60 gone "$gateway"
for name in server second client2 Client; do issue $name store; done
mkdir client && issue client/CN=other store
start_gateway --tls-cert server.crt --tls-key server.key --tls-client-ca store.crt \
	--tls-client-name client --tls-client-name second --tls-client-name store
for name in client second; do check "--tls-client-name accepts $name" as $name; done
for name in client2 Client client/CN=other; do
	check "it refuses $name" refused $name "under --tls-client-name: /CN=$name,"
done
certificate second
check "the name does not replace the authority" refused second 'under --tls-client-ca'
check "the option needs TLS" exits 2 'TLS needs' "$bin/pbft-etcd" --tls-client-name client
check "an empty name is refused" exits 2 'is empty' "$bin/pbft-etcd" --tls-client-name ''
done_testing
