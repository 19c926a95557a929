#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# `make demo-kubernetes`: an unmodified kube-apiserver stores its objects in four replicas. The
# primary is Byzantine, and replaces "genuine" with "forgery" in whatever it returns. It is killed
# during the test. With --vms, or VMS=1 for make, the replicas are kernel replicas in four VMs.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

# shellcheck source=selftests/etcd/lib-vms.sh
[ "${1-}" != --vms ] || . "$USER_TEST/selftests/etcd/lib-vms.sh"

# shellcheck source=selftests/etcd/lib-kubernetes.sh
. "$USER_TEST/selftests/etcd/lib-kubernetes.sh"

# Run kubectl, and append its output to the file "seen", which is searched for forgeries at the end.
k()
{
	kubectl -n demo "$@" >last && tee -a seen <last
}

# configmaps FIRST LAST: create the ConfigMaps cFIRST to cLAST.
configmaps()
{
	for n in $(seq "$1" "$2"); do
		printf '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c%s"},
			"data": {"origin": "genuine"}}\n' "$n"
	done | k create --validate=false -f - >/dev/null
}

origins() { k get configmaps --chunk-size=7 -o 'jsonpath={.items[*].data.origin}' | wc -w; }
watched() { [ "$(grep -c "^$1 .* genuine" watch)" -eq "$2" ]; }
large_is_intact() { k get secret large -o 'jsonpath={.data.large}' | base64 -d | cmp -s - large; }
# Succeed if pbftctl doctor reports the forged results. Callers retry, because doctor skips that
# check if its daemon is too busy to answer at once.
diagnosed() { doctor >findings 2>&1; grep -q 'wrong results' findings; }
compacted() { ! ctl get --rev 2 none >/dev/null 2>&1 || ! sleep 1; }

export FORGE=genuine:forgery
echo "# Starting four replicas, of which replica 0 forges data, pbft-etcd and kube-apiserver."
start_cluster
start_gateway
start_apiserver --etcd-compaction-interval=0
check "kubectl creates a namespace" quiet k create namespace demo
kubectl -n demo get configmaps --watch --output-watch-events \
	-o 'jsonpath={.type} {.object.metadata.name} {.object.data.origin}{"\n"}' >watch 2>&1 &
pids="$pids $!"
check "kubectl creates 20 objects" configmaps 1 20
check "kubectl lists the objects in pages" prints 20 origins
check "a kubectl watch reports the 20 new objects" within 120 watched ADDED 20
yes genuine | head -c 1000000 >large
k create secret generic large --from-file=large >/dev/null
check "an object of 1 MB comes back intact" large_is_intact

echo "# Asking pbftctl doctor."
retry 120 diagnosed
grep 'wrong results' findings | sed 's/^/# /'
check "pbftctl doctor names replica 0, and no other" prints 'Replica 0 returns wrong results' \
	grep -o 'Replica . returns wrong results' findings

echo "# Killing the primary."
kill_primary
check "kubectl creates 10 more objects" configmaps 21 30
k label configmap c1 changed=yes >/dev/null && k delete configmap c2 >/dev/null
within 120 watched DELETED 1 && watched MODIFIED 1 && watched ADDED 30
ok $? "the same watch reports each creation, change and deletion once"
echo '{"apiVersion": "v1", "kind": "Event", "metadata": {"name": "e"},
	"involvedObject": {"namespace": "demo"}}' | k create --validate=false -f - >/dev/null &&
	within 120 no_events
ok $? "an event expires with its lease"

echo "# Restarting pbft-etcd, and kube-apiserver without its cache."
kill -9 "$apiserver" "$gateway"
within 60 gone "$apiserver" && within 60 gone "$gateway"
start_gateway
start_apiserver --watch-cache=false --etcd-compaction-interval=3s
# Retry, because a compaction between two pages of a list makes its continuation token expire.
check "kube-apiserver without its cache lists all objects in pages" retry 300 prints 29 origins
check "kube-apiserver compacts the history" within 120 compacted
check "the large object is intact" large_is_intact
grep -q genuine seen && ! grep -q forgery seen watch apiserver.log
ok $? "kubectl has never seen a forged object"
memory=$(sed -n 's/^VmHWM:[^0-9]*\([0-9]*\).*/\1/p' "/proc/$gateway/status")
check "the gateway has used $((memory / 1024)) MiB of memory" [ "$memory" -lt 97000 ]
kill -9 "$apiserver"
done_testing
