#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The cluster file of a client, or the endpoint of a replica, differs from what the other nodes
# have. A log or the client names the cause.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

logged() { grep -q -e "$2" "log.$1"; }
not() { ! "$@"; }

# with SETTING VALUE: write other.conf, a copy of cluster.conf with this setting changed
with()
{
	awk -F " *= *" -v key="$1" -v value="$2" '
		/^\[/ { section++ }
		section == 1 && $1 == key { next }
		{ print }
		/^\[Cluster\]/ { print key " = " value }' cluster.conf >other.conf
}

# tries CLIENT SECONDS: try a put with the cluster file other.conf, and write any error to err
tries() { client_conf=other.conf seconds=$2 kv "$1" put key value 2>err; }

# is_refused CLIENT PATTERN: succeed if a put with other.conf fails, and replica 0 logs a reason
# that matches
is_refused() { ! tries "$1" 1 && logged 0 "dropping messages from client $1: .*$2"; }
client_names() { ! tries 100 2 && grep -q -e "$1" err; }

new_cluster
for i in 0 1 2; do start $i --genesis; done
kv 100 put first 1 || bail "three replicas do not answer"

# Start replica 3 at a new address that only its own cluster file has, and with another Timeout.
with Timeout 3s
sed "s/127.0.0.1:$((port + 3))\$/127.0.0.2:$((port + 3))/" other.conf >moved.conf
conf=moved.conf start 3 --genesis
moved=$pid

with Mac siphash128
check "a client with another Mac is logged" within 60 is_refused 101 Mac
with Epoch 2
check "a client with another Epoch is logged" within 60 is_refused 102 Epoch
with Id 77
check "a client of another cluster is logged" within 60 is_refused 103 'cluster Id'
check "each misconfigured client is logged once" \
	test "$(grep -c 'dropping messages from client' log.0)" = 3

"$bin/pbftctl" genkey new.key
printf '[Replica]\nId = 4\nPublicKey = %s\nEndpoint = 127.0.0.3:%s\n' \
	"$("$bin/pbftctl" pubkey new.key)" $port | cat cluster.conf - >other.conf
check "a client whose file has an extra replica reports the mismatch" \
	within 60 client_names 'this client has 5 replicas, replica . has 4'

check "a peer logs the endpoint at which a moved replica does not answer" \
	within 60 logged 0 "replica 3 is running but does not answer at 127.0.0.1:$((port + 3))"
check "the moved replica logs that its Endpoint may be wrong" within 60 logged 3 Endpoint
check "no other replica is logged as unreachable" not logged 0 'replica [12] is running'

kill "$moved"
within 60 gone "$moved" || bail "replica 3 does not end"
with Timeout 3s
conf=other.conf start 3
check "a setting that may differ is logged" \
	within 60 logged 0 'replica 3 has Timeout = 3s, but this replica has 1s'
done_testing
