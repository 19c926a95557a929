#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Two nodes of RabbitMQ find each other through pbft-etcd. Their client needs gRPC's health service,
# the Lock service and leases.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

PATH=$bin/../rabbitmq/rabbitmq/bin:$bin/../rabbitmq/erlang/bin:/usr/lib/rabbitmq/bin:$PATH
skip_without rabbitmq-server epmd etcdctl
export ERL_EPMD_PORT=$((port + 1))

# start_node NAME PORT: start a node, and succeed when its start is complete. RABBITMQ_ALLOW_INPUT
# makes the script become the node, so that the test knows its pid.
start_node()
{
	: >"$1.log"
	HOME=$dir RABBITMQ_NODENAME=$1@localhost RABBITMQ_DIST_PORT=$2 RABBITMQ_LOGS=- \
		RABBITMQ_CONF_ENV_FILE=$dir/none RABBITMQ_CONFIG_FILE=$dir/rabbitmq.conf \
		RABBITMQ_ENABLED_PLUGINS_FILE=$dir/plugins RABBITMQ_MNESIA_BASE=$dir/$1 \
		RABBITMQ_LOG_BASE=$dir RABBITMQ_ALLOW_INPUT=true \
		RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='-noinput +S 1 +sbwt none' \
		rabbitmq-server >"$1.log" 2>&1 &
	node=$!
	pids="$node $pids"
	within 600 has_settled "$1" && has_started "$1"
}

has_started() { grep -q 'Server startup complete' "$1.log"; }
has_settled() { has_started "$1" || gone "$node" || grep -q 'Failed to lock' "$1.log"; }

# are_registered NAMES: succeed if exactly these nodes have a key
are_registered()
{
	[ "$(ctl get --prefix --keys-only /rabbitmq/discovery/ |
		sed -n 's,.*/nodes/\(.*\)@localhost,\1,p' | xargs)" = "$1" ]
}

echo '[rabbitmq_peer_discovery_etcd].' >plugins
cat >rabbitmq.conf <<END
listeners.tcp = none
distribution.listener.interface = 127.0.0.1
cluster_formation.peer_discovery_backend = etcd
cluster_formation.etcd.endpoints.1 = $endpoint
END

export SEED="${SEED:-$$}"
diag "SEED=$SEED"
start_cluster
start_gateway
epmd -address 127.0.0.1 &
pids="$pids $!"
# A node would otherwise start an epmd of its own, which would outlive the test.
within 60 epmd -names >/dev/null 2>&1 || bail "epmd does not start"

check "the first RabbitMQ node starts" start_node alpha $((port + 2))
check "it registers itself" within 120 are_registered alpha
check "the second RabbitMQ node starts" start_node beta $((port + 3))
check "it finds the first node and joins it" \
	within 120 grep -q 'rabbit on node beta@localhost up' alpha.log
check "both nodes are registered" within 120 are_registered 'alpha beta'
[ "$tap_failed" -eq 0 ] || tail -n 20 alpha.log beta.log gateway.log | sed 's/^/# /'
done_testing
