#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Runs etcd as the baseline of `make bench-peers`: three members, which tolerate one crash and no
# Byzantine fault. The load comes from h2load, which sends gRPC requests for one key to the leader.
# benchlib/peers.py describes this script's commands. PEER_RETAIN limits the age of the history.
# ETCD names another program than the installed etcd.
set -eu

# url I client|member: print the URL at which etcd member I serves clients or the other members
url()
{
	node=$(echo "$PEER_NODES" | cut -d ' ' -f $(($1 + 1)))
	[ "$2" = client ] && echo "http://${node%:*}" || echo "http://${node%%:*}:${node##*:}"
}

serve()
{
	[ "$1" -lt 3 ] || exit 0
	exec "${ETCD:-etcd}" --name "m$1" --data-dir "$PEER_DIR/m$1" \
		--heartbeat-interval 500 --election-timeout 5000 \
		--auto-compaction-retention "${PEER_RETAIN:-0}" \
		--listen-client-urls "$(url "$1" client)" --advertise-client-urls "$(url "$1" client)" \
		--listen-peer-urls "$(url "$1" member)" \
		--initial-advertise-peer-urls "$(url "$1" member)" \
		--initial-cluster "m0=$(url 0 member),m1=$(url 1 member),m2=$(url 2 member)"
}

# metric URL PATTERN: print the sum of this etcd member's metrics whose names match the pattern
metric()
{
	busybox wget -q -Y off -O - "$1/metrics" | awk "/^$2/ { n += \$2 } END { printf \"%d\", n }"
}

ready()
{
	for i in 0 1 2; do
		url $i client >"$PEER_DIR/leader"
		[ "$(metric "$(url $i client)" etcd_server_is_leader)" != 1 ] || return 0
	done
	return 1
}

# request Put|Range: print a gRPC message: its length, the key as field 1, and for Put a value of
# 100 bytes as field 2
request()
{
	case $1 in
	Put) printf '\000\000\000\000\153\012\003key\022\144%0100d' 0 ;;
	Range) printf '\000\000\000\000\005\012\003key' ;;
	esac
}

load()
{
	[ "$1" = get ] && method=Range || method=Put
	leader=$(cat "$PEER_DIR/leader")
	served="grpc_server_handled_total.grpc_code=.OK.,grpc_method=.$method"
	before=$(metric "$leader" "$served")
	request "$method" >"$PEER_DIR/request"
	: >"$PEER_DIR/times"
	h2load -c "$2" --warm-up-time "$3ms" -D "$4ms" -d "$PEER_DIR/request" \
		-H 'content-type: application/grpc' -H 'te: trailers' --log-file "$PEER_DIR/times" \
		"$leader/etcdserverpb.KV/$method" >&2
	awk '$2 == 200 { print $3 }' "$PEER_DIR/times" >"$PEER_DIR/answered"
	# A gRPC error also has HTTP status 200, so check the number of successes in etcd's metrics.
	if [ $(($(metric "$leader" "$served") - before)) -lt "$(wc -l <"$PEER_DIR/answered")" ]; then
		echo "etcd has refused operations" >&2
		exit 1
	fi
	cat "$PEER_DIR/answered"
}

case ${1-} in
name) echo "etcd $("${ETCD:-etcd}" --version | sed -n 's/^etcd Version: //p')" ;;
serve) serve "$2" ;;
ready) ready ;;
load) load "$2" "$3" "$4" "$5" ;;
*) echo "usage: peer-etcd.sh name | serve I | ready | load put|get CLIENTS MS MS" >&2; exit 2 ;;
esac
