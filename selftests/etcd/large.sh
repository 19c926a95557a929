#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# kube-apiserver and etcdctl make-mirror read 270 ConfigMaps of 1 MB. They ask for pages of thousands
# of keys, which exceed the gateway's limit of 256 MiB on a response. This needs 4 GB of disk.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/etcd/lib-kubernetes.sh
. "$USER_TEST/selftests/etcd/lib-kubernetes.sh"

count=270 maps=/api/v1/namespaces/default/configmaps prefix=/registry/configmaps/default/

# send [OPTION...] PATH: a request to the API server, with these options of curl
send() { curl -sSf --noproxy '*' --cacert tls.crt -H "Authorization: Bearer $token" "$@"; }

# data N: print the value of ConfigMap N, which differs from all others throughout
data() { seq -f "$1-%.0f" 1000000 1125000 | tr -d '\n' | head -c 1000000; }

create()
{
	{ printf '{"metadata":{"name":"map-%s"},"data":{"value":"' "$1" && data "$1" && echo '"}}'; } |
		send -o /dev/null -H 'Content-Type: application/json' --data-binary @- "$server$maps"
}

# lists QUERY: succeed if the list, with its continuations, has each ConfigMap once and in order
lists()
{
	: >names
	next=''
	while :; do
		send -o page "$server$maps?pretty=false&$1&continue=$next" -H \
			'Accept: application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1' || return
		grep -o '"name":"map-[0-9]*"' page | cut -d '"' -f 4 >>names
		next=$(sed -n 's/.*"continue":"\([^"]*\)".*/\1/p' page)
		[ -n "$next" ] || break
	done
	seq -f 'map-%03g' "$count" | cmp - names
}

# The API server answers 429 while its cache is being filled.
has_cached() { lists resourceVersion=0 2>/dev/null || ! sleep 1; }

has_data()
{
	for n; do
		api "$maps/map-$n?resourceVersion=0&pretty=false" |
			sed 's/.*"value":"\([^"]*\)".*/\1/' | tr -d '\n' >value && data "$n" | cmp - value || return
	done
}

# digest ENDPOINT: print a digest of the keys and values, which are read ten at a time
digest()
{
	for n in $(seq -f %02g 0 $((count / 10))); do
		etcdctl --endpoints "$1" --dial-timeout 120s --command-timeout 600s get --prefix "${prefix}map-$n"
	done | cksum
}

is_mirrored()
{
	! gone "$mirror" || bail "make-mirror has ended: $(tail -n 1 mirror.log)"
	[ "$(etcdctl --endpoints "$etcd" get --prefix "$prefix" --keys-only | grep -c map-)" -eq "$count" ] ||
		! sleep 1
}

peak_mib() { awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/$gateway/status"; }

skip_without etcd
first_daemon=pbftd log_settings=Timeout=5s journal_size=256M
start_cluster
start_gateway --timeout 600
start_apiserver
within 120 quiet api /api/v1/namespaces/default || bail "there is no namespace"
for n in $(seq -f %03g $count); do create "$n" || bail "ConfigMap $n is refused"; done

kill -9 "$apiserver"
within 60 gone "$apiserver"
start_apiserver
check "a restarted API server fills its cache with all of them" within 600 has_cached
check "the cache has their data" has_data 001 135 270
kill -9 "$apiserver"
within 60 gone "$apiserver"
start_apiserver --watch-cache=false
check "without a cache, it lists them in pages of 500, as kubectl does" lists limit=500
kill -9 "$apiserver"

start_etcd
etcdctl --endpoints "$endpoint" --dial-timeout 120s make-mirror --prefix $prefix "$etcd" >mirror.log 2>&1 &
mirror=$!
pids="$pids $mirror"
check "make-mirror copies all keys" within 900 is_mirrored
check_is "the copy has the same values" "$(digest "$etcd")" "$(digest "$endpoint")"
diag "the gateway has used $(peak_mib) MiB"
# A page may have up to 256 MiB, which the gateway holds both as a result and as a response.
check_memory "that is less than twice the limit on a response" [ "$(peak_mib)" -lt 512 ]
check "it has refused nothing" [ -z "$(grep 'is refused' gateway.log)" ]

check "a list without a limit is refused" fails_with '256 MiB' ctl get --prefix $prefix
check "the log names the limit" grep -q 'Range is refused: .*256 MiB' gateway.log
done_testing
