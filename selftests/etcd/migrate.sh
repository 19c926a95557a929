#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A kube-apiserver with objects, events and a running watch moves from etcd to a cluster and back, by
# the commands of Documentation/operate/etcd-migration.rst. OBJECTS sets the number of objects.
# This test has one machine, and runs only the commands that move data. ../recipes/etcd.sh runs all.
# shellcheck disable=SC2317,SC2119,SC2034 # called by name; no options; variables of the page
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libpage.sh
. "$USER_TEST/selftests/user/libpage.sh"
# shellcheck source=selftests/etcd/lib-kubernetes.sh
. "$USER_TEST/selftests/etcd/lib-kubernetes.sh"

# page PATTERN: run the page's commands that match
page()
{
	commands_of operate/etcd-migration.rst | grep -e "$1" >commands || bail "the page lacks $1"
	while IFS= read -r line <&3; do
		typed || bail "$line: $(cat messages)"
	done 3<commands
}

ssh() { shift && "$@"; }
k() { kubectl -n demo "$@"; }
create()
{
	for n in $(seq "$2" "$3"); do
		printf '{"apiVersion": "v1", "kind": "%s", "metadata": {"name": "o%s"}, %s}\n' "$1" "$n" "$4"
	done | k create --validate=false -f - >/dev/null
}
configmaps() { create ConfigMap "$1" "$2" "\"data\": {\"text\": \"$text\"}"; }
listing() { k get "$1" -o "jsonpath={range .items[*]}{.metadata.name} $2{'\n'}{end}" | LC_ALL=C sort; }
contents() { listing configmaps,events "{.metadata.uid} {.data.text}${1-}"; }
versions() { listing configmaps '{.metadata.resourceVersion}'; }
is_reflected() { versions | cmp -s - reflected; }
is_copied() { page 'echo complete' && grep -qx complete messages; }
end() { kill -9 "$1" && within 60 gone "$1"; }
serve() { endpoint=$1 && start_apiserver --event-ttl=1h; }
now() { date +%s%3N; }
# took WHAT: report the time since $began
took() { diag "$1: $(($(now) - began)) ms"; }

PATH=$bin/../etcd-3.5:$PATH
skip_without etcd etcdutl
text=$(head -c 1500 /dev/urandom | base64 -w 0) objects=${OBJECTS:-200}
start_etcd
ETCD=$etcd GATEWAY=127.0.1.1:$port DATA=etcd.new TLS='' DEST_TLS=''
serve "$ETCD"
{ k create namespace demo >/dev/null && configmaps 1 "$objects" &&
	create Event 1 20 '"involvedObject": {"namespace": "demo"}'; } || bail "no objects"
$python "$USER_TEST/selftests/etcd/reflector.py" "$server/api/v1/namespaces/demo/configmaps" "$token" >lists &
pids="$pids $!"
k delete configmap o1 >/dev/null
within 120 is_reflected || bail "the watch does not run"
contents ' {.metadata.resourceVersion}' >before

began=$(now)
page 'save etcd.db'
saving=$(($(now) - began))
# The watch sees a change that the snapshot lacks, and must not keep it.
{ configmaps 0 0 && within 120 is_reflected; } || bail "the watch does not run"
end "$apiserver"
end "$etcd_pid"
began=$(($(now) - saving))
init_cluster --from etcd.db
for n in 0 1 2 3; do join_machine $n --restore etcd.db 2>err || bail "$(cat err)"; done
pbft-etcd -c cluster/cluster.conf -k cluster/client.key -l "$GATEWAY" --timeout 120 2>log.gateway &
pids="$pids $!"
within 120 quiet etcdctl --endpoints "$GATEWAY" get none || bail "the gateway does not answer"
took "from etcd, until the gateway answers"
serve "$GATEWAY"
took "until the API server is ready"
contents ' {.metadata.resourceVersion}' >after
check_is "all objects and events have moved" "$(wc -l <after)" $((objects + 19))
check "they have their contents and versions" cmp before after
check "the watch drops the object that etcd got after the snapshot" within 120 is_reflected
etcdctl --endpoints "$GATEWAY" get /registry/events/demo/o1 -w fields >out
check "an event has its lease" grep -q '"Lease" : [1-9]' out
check "objects can be changed" quiet k label configmap o2 moved=yes
configmaps 0 1 && k delete configmap o3 >/dev/null
check "the watch follows" within 120 is_reflected

# The watch misses this change, because it is stopped.
watch=$(pgrep -P $$ -f reflector.py)
contents >before
end "$apiserver"
kill -STOP "$watch"
etcdctl --endpoints "$GATEWAY" del /registry/configmaps/demo/o4 >/dev/null
grep -v '^o4 .* [A-Za-z0-9+/]\{100\}' before >expected
rm -r etcd.data
ETCD='' start_etcd
began=$(now)
page '^ask()\|^revision=\|snapshot .* empty.db'
end "$etcd_pid"
rm -r etcd.data && mv etcd.new etcd.data
ETCD='' start_etcd
(GATEWAY="$GATEWAY --cacert missing" && ! is_copied)
ok $? "an empty etcd is no copy of a gateway that fails"
page make-mirror
mirror=$!
check "make-mirror copies all keys" within 600 is_copied
kill $mirror
took "back, until the copy is complete"
serve "$ETCD"
took "until the API server is ready"
contents >after
check "all objects and events have moved back" cmp expected after
kill -CONT "$watch"
check "the watch drops the object that was deleted meanwhile" within 120 is_reflected
check "objects can be changed in etcd" quiet k label configmap o2 back=yes
check "the watch follows there" within 120 is_reflected
check_is "it has listed once for each store" "$(wc -l <lists)" 3
page ' del '
check "the events can be deleted" within 120 no_events

etcdctl --endpoints "$ETCD" snapshot save again.db >/dev/null 2>&1
check "an etcd with a raised revision can be imported again" quiet pbftctl snapshot verify again.db
kill -9 "$apiserver"
done_testing
