# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Runs kube-apiserver on the gateway at $endpoint. Source lib.sh first. The test is skipped if a
# program is missing.
# shellcheck disable=SC2154 # variables of the other libraries

PATH=$bin/../kubernetes/bin:$PATH
api_port=$((port + 3))

start_apiserver()
{
	kube-apiserver --etcd-servers="http://$endpoint" --bind-address=127.0.0.1 \
		--advertise-address=127.0.0.1 --endpoint-reconciler-type=none \
		--secure-port=$api_port --etcd-healthcheck-timeout=60s \
		--etcd-readycheck-timeout=60s \
		--tls-cert-file=tls.crt --tls-private-key-file=sa.key --cert-dir=certs \
		--service-account-key-file=sa.key --service-account-signing-key-file=sa.key \
		--service-account-issuer=https://127.0.0.1 --service-cluster-ip-range=10.0.0.0/24 \
		--token-auth-file=tokens.csv --authorization-mode=RBAC --event-ttl=5s \
		--lease-reuse-duration-seconds=1 --disable-admission-plugins=ServiceAccount "$@" \
		>>apiserver.log 2>&1 &
	apiserver=$!
	pids="$pids $apiserver"
	within 600 ready || bail "kube-apiserver is not ready: $(tail -n 3 apiserver.log)"
}

api() { curl -sf --noproxy '*' --cacert tls.crt -H "Authorization: Bearer $token" "$server$1"; }
ready() { ! gone "$apiserver" || bail "$(tail apiserver.log)"; quiet api /readyz || ! sleep 1; }
quiet() { "$@" >/dev/null; }
no_events() { api /api/v1/namespaces/demo/events | grep -q '"items": \[\]'; }

skip_without kube-apiserver kubectl etcdctl openssl curl
token=$(openssl rand -hex 16) server=https://127.0.0.1:$api_port
echo "$token,admin,1,system:masters" >tokens.csv
openssl req -x509 -newkey rsa:2048 -nodes -keyout sa.key -subj /CN=demo -days 2 -out tls.crt \
	-addext subjectAltName=IP:127.0.0.1 2>/dev/null || bail "openssl fails"
export KUBECONFIG="$dir/kubeconfig" KUBECACHEDIR="$dir/cache"
cat >kubeconfig <<END
clusters: [{name: demo, cluster: {server: "$server", certificate-authority: tls.crt}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: demo, context: {cluster: demo, user: admin}}]
current-context: demo
END
