#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The services Lock, Election and Health, the member list, and the probes of a gateway that may only read.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# gateway DIRECTORY PORT [OPTION...]
gateway()
{
	files=$1 at=127.0.1.1:$2
	shift 2
	pbft-etcd -c "$files/cluster.conf" -k "$files/client.key" -l "$at" "$@" 2>"log.$files" &
	pids="$pids $!"
	logs "$files" listening || bail "pbft-etcd does not start: $(cat "log.$files")"
}

says() { curl -s --noproxy '*' -m 120 "$at/v3/$1" -d "$2" >answer && grep -q -e "$3" answer; }
# waits FILE PATH BODY: make the call in the background
waits()
{
	curl -sN --noproxy '*' "$at/v3/$2" -d "$3" >"$1" &
	pids="$pids $!"
}
has() { within 120 grep -q -e "$2" "$1"; }
b64() { printf %s "$1" | base64; }
contender() { echo "{\"name\":\"$(b64 "$1")\",\"lease\":$2${3:+,\"value\":\"$(b64 "$3")\"}}"; }
queue_is() { [ "$(app list "$1/" | xargs)" = "$2" ]; }
# grpc PATH MESSAGE: print the response as Python writes bytes
grpc()
{
	/usr/bin/python3 -c "import grpc
channel = grpc.insecure_channel('$at', [('grpc.enable_http_proxy', 0)])
print(channel.unary_unary('$1')(b'$2', timeout=120))"
}
is_ready() { curl -sf --noproxy '*' -o page "$at/readyz"; }

skip_without curl
/usr/bin/python3 -c 'import grpc' || skip_all "Python has no module grpc"
join_all
gateway app "$port" --advertise-client-url ' http://g1:1, https://[::1]:2 '
check "the member list has all gateways" says cluster/member/list '{}' '"http://g1:1","https://\[::1\]:2"'
for list in 'http://a:1 http://b:2' 'a=http://a:1' 'http://a:1,' 'http://a:1;http://b:2' a:1 http:// \
	http://a: http://a:65536 http://::1:2 'http://[a]:1' 'http://a/;http://b/' ftp://a:1 unix://; do
	pbft-etcd --advertise-client-url "$list" 2>err
	check "the list '$list' is refused" grep -q 'is not a list of URLs.*(entry [12] ' err
done
for url in https://a 'https://[::1]/' http://a:1/v3 HTTP://A:1 http://user@a:1 http://:1; do
	pbft-etcd --advertise-client-url "$url" -c missing.conf 2>err
	check "the URL $url is accepted" grep -q missing.conf err
done
for id in 10 11 12 13; do says lease/grant "{\"ID\":$id,\"TTL\":3600}" TTL || bail "no lease"; done

check "a free lock is granted, with etcd's key" says lock/lock "$(contender l 10)" "$(b64 l/a)"
check "its holder may repeat the call" says lock/lock "$(contender l 10)" "$(b64 l/a)"
check "an unknown lease is refused" says lock/lock "$(contender l 99)" 'lease not found'
waits gives-up lock/lock "$(contender l 11)"
impatient=$!
within 120 queue_is l 'l/a l/b'
waits expires lock/lock "$(contender l 12)"
within 120 queue_is l 'l/a l/b l/c'
waits next lock/lock "$(contender l 13)"
check "further contenders queue" within 120 queue_is l 'l/a l/b l/c l/d'
says lease/revoke '{"ID":12}' header
kill "$impatient"
check "one that gives up leaves the queue" within 120 queue_is l 'l/a l/d'
check "one whose lease has ended gets an error" has expires 'session is expired'
check "the last one still waits" [ ! -s next ]
says lock/unlock "{\"key\":\"$(b64 l/a)\"}" header
check "it gets the lock after the holder" has next "$(b64 l/d)"

name="{\"name\":\"$(b64 e)\"}"
check "an election begins without a leader" says election/leader "$name" 'election: no leader'
waits observed election/observe "$name"
check "the first candidate wins" says election/campaign "$(contender e 10 one)" "$(b64 e/a)"
leader=$(grep -o '"leader":{[^}]*}' answer)
has observed "$(b64 one)"
waits second election/campaign "$(contender e 11 three)"
within 120 queue_is e 'e/a e/b'
says election/proclaim "{$leader,\"value\":\"$(b64 two)\"}" header
check "the leader changes its value" says election/leader "$name" "$(b64 two)"
says election/resign "{$leader}" header
check "the second candidate wins when it resigns" has second "$(b64 e/b)"
check "the former leader cannot proclaim" says election/proclaim "{$leader}" 'election: not leader'
check "a call without a leader is refused" says election/resign '{}' 'must be provided'
has observed "$(b64 three)"
check_is "an observer has seen each value once" \
	"$(sed 's/.*"value":"\([^"]*\)".*/\1/' observed | xargs)" "$(b64 one) $(b64 two) $(b64 three)"

grpc /v3lockpb.Lock/Lock '\n\4grpc' >answer
check "Lock works by gRPC, and without a lease" grep -q 'grpc/[0-9a-f]' answer
grpc /v3electionpb.Election/Leader '\n\1e' >answer
check "and so does Election" grep -q three answer

{ agree allow reader read '*' && ctl invite reader --client --role reader &&
	ctl join cluster/reader.bundle --dir reader; } || bail "no role: $(cat err)"
gateway reader $((port + 1))
check_is "a gateway that may only read is healthy by gRPC" "$(grpc /grpc.health.v1.Health/Check '')" "b'\\x08\\x01'"
check "and ready" within 120 is_ready
check "it grants no lock" says lock/lock "$(contender l 10)" 'permission denied'
agree revoke reader || bail "$(cat err)"
logs reader 'is revoked'
check_is "with a revoked key it is NOT_SERVING" "$(grpc /grpc.health.v1.Health/Check '')" "b'\\x08\\x02'"
done_testing
