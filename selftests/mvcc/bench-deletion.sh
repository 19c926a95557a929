#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Measure how long small requests wait while KEYS keys are deleted, as a range and as a lease. The
# cluster has four userspace replicas and the defaults of pbftctl init, so Timeout is 1000 ms.
# KINDS=range or KINDS=lease selects one of the two.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

KEYS=${KEYS:-1000000}

# Unlike run(), this leaves the size of the journals alone.
start_machines()
{
	for n in 0 1 2 3; do
		sh -c "exec $(cat cmd.$n)" >log.$n 2>&1 &
		echo $! >pid.$n
		pids="$pids $!"
	done
	for n in 0 1 2 3; do logs $n 'ready at batch' || bail "$(tail -n 1 log.$n)"; done
	votes 0 1 2 3
}

fill()
{
	mkdir -p full/keys && cd full || exit
	ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" || bail "$(cat err)"
	cp cluster/cluster.conf . && cp cluster/client.key keys/client-100.key
	for n in 0 1 2 3; do pbftctl join "$(bundle $n)" --userspace --dir m$n >cmd.$n; done
	start_machines
	logs 0 'cluster version is now' && mvcc-bench fill "$KEYS" && stop 0 1 2 3 && cd ..
}

fill || exit
for kind in ${KINDS:-range lease}; do
	cp -a full "$kind" && sync && cd "$kind" || exit
	start_machines
	lines=$(wc -l <log.0)
	result=$(mvcc-bench "$kind" "$KEYS") || exit
	echo "$kind: $result, $(grep -c 'entered view' log.0) view changes"
	head -n "$lines" log.0 | sed -n '/entered view/s/^/at the restart: /p'
	tail -n +$((lines + 1)) log.0 | sed 's/^/during the run: /'
	stop 0 1 2 3
	cd .. && rm -r "$kind"
done
