#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# kube-apiserver and Patroni share one cluster, with the roles that the manual gives them.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/etcd/lib-roles.sh
. "$USER_TEST/selftests/etcd/lib-roles.sh"
# shellcheck source=selftests/etcd/lib-kubernetes.sh
. "$USER_TEST/selftests/etcd/lib-kubernetes.sh"
# shellcheck source=selftests/etcd/lib-patroni.sh
. "$USER_TEST/selftests/etcd/lib-patroni.sh"

secret=/registry/secrets/demo/password leader=/service/demo/leader
label=$(printf %060d 0)
group=g$label.$label.$label.example.com

create() { echo "$1" | kubectl -n demo create --validate=false -f - >out 2>&1; }
stored() { app get "$1" >out; }
has_long_key() { app list "/registry/$group/" | grep -q '.\{501\}'; }
never_refused() { ! grep 'permission denied' log.kubernetes log.patroni; }
has_version() { app --json range "$1" | grep -q "\"version\":$2"; }

start_tenants
endpoint=$patroni
start_node alpha 1
alpha=$pid
within 300 answers 1 'create table t as select 1 as n; select n from t' 1 ||
	bail "Patroni does not start: $(tail -n 5 alpha.log)"
start_node gamma 2
endpoint=$kubernetes
start_apiserver --etcd-compaction-interval=0
kubectl create namespace demo >out
kubectl -n demo get secrets --watch >watch 2>&1 &
pids="$pids $!"
kubectl -n demo create secret generic password --from-literal=a=b >out
check "Kubernetes stores and watches a secret" within 120 grep -q password watch
check "Patroni's second node replicates the first" within 300 answers 2 'select n from t' 1

create "{\"apiVersion\": \"apiextensions.k8s.io/v1\", \"kind\": \"CustomResourceDefinition\",
	\"metadata\": {\"name\": \"things$(printf %040d 0).$group\"},
	\"spec\": {\"group\": \"$group\", \"scope\": \"Namespaced\",
		\"names\": {\"plural\": \"things$(printf %040d 0)\", \"kind\": \"Thing\"},
		\"versions\": [{\"name\": \"v1\", \"served\": true, \"storage\": true,
			\"schema\": {\"openAPIV3Schema\": {\"type\": \"object\"}}}]}}" &&
	within 120 create "{\"apiVersion\": \"$group/v1\", \"kind\": \"Thing\",
		\"metadata\": {\"name\": \"$(printf %0253d 0)\"}}" && has_long_key
ok $? "a custom resource has a key of more than 500 bytes" out
create '{"apiVersion": "v1", "kind": "Event", "metadata": {"name": "e"},
	"involvedObject": {"namespace": "demo"}}' && within 120 no_events
ok $? "an event expires with its lease"
kill "$alpha"
check "Patroni fails over" within 300 answers 2 'select pg_is_in_recovery()' f
check "neither program has lacked a permission" never_refused

stored $secret && stored $leader
ok $? "the operator reads the keys of both"
check "Patroni cannot read the secret" denied "$patroni" get $secret
check "Kubernetes cannot read Patroni's leader" denied "$kubernetes" get $leader
check "Patroni cannot delete Kubernetes' keys" denied "$patroni" del --prefix /
check "Kubernetes cannot make itself the leader" denied "$kubernetes" put $leader me

kill -9 "$apiserver"
within 60 gone "$apiserver"
start_apiserver --etcd-compaction-interval=1s
check "Kubernetes' compactor is refused if it is left on" logs kubernetes 'Compact is refused'
within 120 has_version compact_rev_key '[3-9]' && kubectl -n demo get secret password >out
ok $? "Kubernetes works on all the same"
kill -9 "$apiserver"
done_testing
