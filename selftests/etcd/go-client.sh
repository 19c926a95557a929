#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# go-client.sh [PATTERN]: run the tests of etcd's Go client, from Debian's golang-etcd-server-dev,
# against pbft-etcd. Our integration.go replaces the harness that would start etcd for them.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"

tests=/usr/share/gocode/src/go.etcd.io/etcd/clientv3/integration
work=$bin/../etcd-go
harness=$work/src/go.etcd.io/etcd/integration

skip_without go
[ -d $tests ] || skip_all 'golang-etcd-server-dev is not installed'
mkdir -p "$harness" && cp "$USER_TEST/selftests/etcd/integration.go" "$harness" || exit 1
(
	cd $tests &&
		GO111MODULE=off CGO_ENABLED=0 GOPATH=$work:/usr/share/gocode GOCACHE=$work/cache \
		go test -vet=off -c -o "$work/tests" util.go kv_test.go txn_test.go watch_test.go \
		watch_fragment_test.go lease_test.go leasing_test.go namespace_test.go \
		mirror_test.go server_shutdown_test.go logger_test.go
) || bail "the tests cannot be compiled"

export SERVER="$USER_TEST/selftests/etcd/serve.sh"
for name in $("$work/tests" -test.list "${1:-.}"); do
	case $name in
	TestWatchOverlapDropConnContextCancel | TestV3LeaseFailureOverlap | \
	TestBalancerUnderServerShutdownWatch)
		# Skip these tests here. If integration.go skipped them, their goroutines would keep
		# running.
		skip "$name" "it manipulates etcd's members"
		continue
		;;
	TestWatchFragment*)
		# isolation.py tests fragments.
		skip "$name" "it expects ten revisions in one response of 10 MiB, above gRPC's default limit"
		continue
		;;
	esac
	if ! "$work/tests" -test.v -test.timeout 5m -test.run "^$name\$" >out 2>&1; then
		head -n 20 out | cut -c 1-300 | sed 's/^/# /'
		ok 1 "$name"
	elif grep -q -e '^--- SKIP' out; then
		skip "$name" "$(sed -n 's/^ *[a-z_]*\.go:[0-9]*: //p' out | tail -n 1)"
	else
		ok 0 "$name"
	fi
done
done_testing
