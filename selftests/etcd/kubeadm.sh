#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# kubeadm's preflight checks accept the gateway as an external etcd. They run without a container
# runtime and without other programs, so they fail as a whole and change nothing.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

PATH=$bin/../kubernetes/bin:$PATH
skip_without kubeadm

# preflight_rejects URL: run the checks, and succeed if one of them refuses this etcd
preflight_rejects()
{
	printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: InitConfiguration' \
		'localAPIEndpoint: {advertiseAddress: 192.0.2.1}' \
		"nodeRegistration: {name: localhost, criSocket: 'unix://$dir/none', imagePullPolicy: Never}" \
		--- 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' \
		"kubernetesVersion: $(kubeadm version -o short)" \
		"etcd: {external: {endpoints: ['$1']}}" >kubeadm.yaml
	env -i PATH="$dir/none" "$(command -v kubeadm)" init phase preflight --config kubeadm.yaml -v 1 \
		>out 2>&1
	grep -q 'validating the external etcd version' out || bail "kubeadm: $(tail -n 1 out)"
	grep -q 'ERROR ExternalEtcd' out
}

start_cluster
start_gateway
! preflight_rejects "http://$endpoint"
ok $? "kubeadm accepts the gateway" out
kill "$gateway" && wait "$gateway"
check "it does notice when there is none" preflight_rejects "http://$endpoint"
done_testing
