#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-etcd and bad input: wrong options, clients without a certificate, clients that misbehave, and
# a cluster that is full, does not answer or runs another service.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

# refuses PATTERN OPTION...: succeed if pbft-etcd fails with these options and a message that
# matches.
refuses()
{
	pattern=$1
	shift
	fails_with "$pattern" timeout 60 "$bin/pbft-etcd" -c cluster.conf -k keys/client-102.key \
		"$@"
}

restart_gateway() { kill "$gateway"; wait "$gateway"; start_gateway "$@"; }

skip_without etcdctl curl openssl
needs_modules etcd3 h2
certificate ca
certificate server -CA ca.crt -CAkey ca.key
certificate client -CA ca.crt -CAkey ca.key
certificate other
start_cluster --map-size 8M
check "an address that others can reach needs TLS" refuses 'that needs --tls-cert' -l 0.0.0.0:2379
check "TLS needs a client CA" refuses 'needs all of' --tls-cert server.crt --tls-key server.key
check "a TLS key that belongs to another certificate is refused" \
	refuses 'other.key: cannot load' --tls-cert server.crt \
	--tls-key other.key --tls-client-ca ca.crt
check "a missing client CA file is refused" \
	refuses 'none: .*No such file' --tls-cert server.crt --tls-key server.key \
	--tls-client-ca none
check "an invalid duration is refused" refuses '"soon" is not a time' --auto-compaction-retention soon
check "durations in etcd's units are accepted" \
	refuses 'needs all of' --auto-compaction-retention 1h \
	--watch-progress-notify-interval 5m --tls-key server.key
check "a port above 65535 is refused" refuses '"99999" is neither' -l 99999
check "a URL as the listen address is refused" \
	refuses 'is neither ADDRESS:PORT' -l http://127.0.0.1:2379
refuses 'in use' -l ./server.key && [ -s server.key ]
ok $? "a listen path that is not a socket is refused, and the file is kept"

start_gateway --tls-cert server.crt --tls-key server.key --tls-client-ca ca.crt -l ./socket
url=https://$endpoint
head -c 500000 /dev/zero | tr '\0' x >value
check "gRPC works with a client certificate" prints OK etcdctl --endpoints "$url" --cacert ca.crt \
	--cert client.crt --key client.key --dial-timeout 120s --command-timeout 120s put k <value
for version in --http1.1 --http2; do
	get $version --cacert ca.crt --cert client.crt --key client.key -d '{"key": "aw=="}' \
		"$url/v3/kv/range" | grep -q "eHh4eHg=\"}\],\"count\":\"1\"}"
	ok $? "the JSON API works with a client certificate, by $version"
done
check "a client without a certificate is refused" \
	fails_with curl: get --cacert ca.crt "$url/version"
check "a client with a certificate of another CA is refused" \
	fails_with curl: get --cacert ca.crt --cert other.crt --key other.key "$url/version"
check "a client without TLS is refused" fails_with curl: get "http://$endpoint/version"
get --unix-socket socket http://localhost/metrics >metrics
check "the Unix socket needs no TLS, and the metrics count the failed handshakes" \
	grep -qx 'pbft_etcd_tls_handshakes_failed_total 3' metrics

kill "$gateway"
wait "$gateway"
: >gateway.log
prlimit --nofile=200 "$bin/pbft-etcd" -c cluster.conf -k keys/client-101.key -l "$endpoint" \
	2>gateway.log &
gateway=$!
pids="$pids $gateway"
within 60 grep -q listening gateway.log || bail "pbft-etcd does not listen"
python3 - "$endpoint" <<'END'
import socket, sys
def send(data):
    s = socket.create_connection(sys.argv[1].split(":"), 120)
    s.sendall(data)
    return s
idle = [send(b"GET ") for _ in range(300)]
sys.exit(b" 200 " not in send(b"GET /version HTTP/1.0\r\n\r\n").makefile("rb").readline())
END
ok $? "connections that never complete a request make room for others"

restart_gateway --timeout 120
# shellcheck disable=SC2154 # start_cluster sets the pids
cases bad_clients.py "$endpoint" "$gateway" "$replica_2" "$replica_3"

overfill() { for _ in $(seq 20); do ctl put k <value || return; done; }
within 120 fails_with 'etcdserver: mvcc: database space exceeded' overfill >/dev/null
ok $? "a full store refuses a put"
check "a full store raises the alarm NOSPACE" prints 'memberID:101 alarm:NOSPACE ' ctl alarm list

restart_gateway --timeout 1
get -N -H 'Grpc-Metadata-hasleader: true' -d '{"create_request": {"key": "aw=="}}' \
	"http://$endpoint/v3/watch" >watch &
pids="$pids $!"
within 60 grep -q created watch
# shellcheck disable=SC2154 # set by start_replica
kill -STOP "$replica_1" "$replica_2"
check "without a quorum a put times out" fails_with 'etcdserver: request timed out' ctl put k v
check "without a quorum the health check fails" \
	prints 503 get -o out -w '%{http_code}' "http://$endpoint/health"
check "without a quorum a watch that requires a leader ends" \
	within 60 grep -q 'etcdserver: no leader' watch
kill -CONT "$replica_1" "$replica_2"
check "the gateway recovers when the quorum is back" within 120 grep -q 'answers again' gateway.log

stop_all
rm -r db.* journal.*
start_all
start_gateway
check "the gateway reports that the cluster does not run the service mvcc" \
	fails_with 'does not run the service mvcc' ctl put k v
done_testing
