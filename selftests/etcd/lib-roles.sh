# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# A cluster from pbftctl init with the manual's roles for Kubernetes and Patroni, and a gateway for
# each. Source user/lib.sh, lib.sh and user/libjoined.sh first, in this order.
# shellcheck disable=SC2154,SC2034,SC2119 # variables of other files; no options

kubernetes=127.0.0.1:$((port + 4)) patroni=127.0.0.1:$((port + 5))

# at ENDPOINT ARGUMENT...: run etcdctl
at() { etcdctl --dial-timeout 120s --command-timeout 120s --endpoints "$@"; }
denied() { fails_with 'etcdserver: permission denied' at "$@"; }

# start_tenant ROLE ENDPOINT [OPTION...]: create the role and a key, and start a gateway that logs to
# log.ROLE
start_tenant()
{
	role=$1
	shift
	steps=$(sed -n "s/^    pbftctl apply \(allow $role .*\)/\1/p" \
		"$USER_TEST/Documentation/develop/etcd.rst")
	# shellcheck disable=SC2086 # words
	{ agree $steps && ctl invite "$role" --client --role "$role" &&
		ctl join "cluster/$role.bundle" --client "$role" --dir app; } ||
		bail "the role $role cannot be set up: $(cat err)"
	pbft-etcd -c "app/clients/$role/cluster.conf" -k "app/clients/$role/client.key" -l "$@" \
		2>"log.$role" &
	pids="$pids $!"
	logs "$role" listening || bail "pbft-etcd does not start: $(cat "log.$role")"
}

# start_tenants [OPTION...]: start everything. The options are for Patroni's gateway.
start_tenants()
{
	join_all
	logs 0 'the cluster version is now' || bail "the cluster does not begin"
	start_tenant kubernetes "$kubernetes"
	start_tenant patroni "$patroni" "$@"
}
