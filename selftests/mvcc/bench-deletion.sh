#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Measure how long small requests wait while KEYS keys are deleted, as a range and as a lease. The
# cluster has four userspace replicas and the defaults of pbftctl init, so Timeout is 1000 ms.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

for kind in ${KINDS:-range lease}; do
	mkdir -p "$kind/keys" && cd "$kind" || exit
	ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" || bail "$(cat err)"
	cp cluster/cluster.conf . && cp cluster/client.key keys/client-100.key
	for n in 0 1 2 3; do
		sh -c "exec $(pbftctl join "$(bundle $n)" --userspace --dir m$n)" >log.$n 2>&1 &
		echo $! >pid.$n
		pids="$pids $!"
	done
	logs 0 'cluster version is now 3' || bail "the cluster does not start: $(tail -n 1 log.0)"
	result=$(mvcc-bench "$kind" "${KEYS:-1000000}") || exit
	view=$(pbftctl show "$(db 0)" --json | sed -n 's/.*"view": *\([0-9]*\).*/\1/p' | head -n 1)
	echo "$kind: $result, $view view changes"
	stop 0 1 2 3
	cd .. && rm -r "$kind"
done
