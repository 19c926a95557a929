#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Gateways whose keys have roles, with long keys and a deletion of KEYS keys, by default 17000.
# shellcheck disable=SC2317 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/etcd/lib-roles.sh
. "$USER_TEST/selftests/etcd/lib-roles.sh"

skip_without etcdctl curl
needs_modules etcd3
start_tenants --auto-compaction-retention 1s
check "a gateway writes its own keys" prints OK at "$kubernetes" put /registry/secret 1
check "the other one gets etcd's error" denied "$patroni" get /registry/secret
check "its log names the role and the permission" logs patroni 'Range is refused: .*patroni.* read'
check_is "in JSON the status is 403" \
	"$(get -o out -w '%{http_code}' -d '{"key":"YQ=="}' "http://$patroni/v3/kv/put")" 403
check "it cannot compact" denied "$patroni" compact 2
check "its log says that its own compaction has no effect" logs patroni 'use the cluster.s setting Retain'
check "it is healthy" within 120 get -f -o out "http://$patroni/health"
for command in 'endpoint health' 'endpoint status' 'alarm list' 'lock /service/demo/lock true'; do
	# shellcheck disable=SC2086 # words
	at "$patroni" $command >out 2>&1
	ok $? "etcdctl $command works under a role" out
done
check "the refusal of a longer key names the limit" \
	fails_with 4096 at "$kubernetes" put "/registry/$(printf %04087d 0)" 1
cases roles.py "$kubernetes" "$patroni" "${KEYS:-17000}"

curl -sN --noproxy '*' "http://$kubernetes/v3/watch" >watch -d "
	{\"create_request\": {\"key\": \"$(printf compact_rev_key | base64)\"}}
	{\"create_request\": {\"key\": \"$(printf /registry/w | base64)\"}}" &
pids="$pids $!"
within 120 grep -qs '"watch_id":"1"' watch || bail "the watches are not created"
agree disallow kubernetes compact_rev_key && app put compact_rev_key hidden && app put /registry/w seen
check "a running watch ends with its permission" within 120 grep -q 'canceled.*permission denied' watch
within 120 grep -q "$(printf seen | base64)" watch && ! grep -q "$(printf hidden | base64)" watch
ok $? "only the other watch of its stream continues" watch
done_testing
