#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Install the programs that the long tests of pbft-etcd need, and run those tests. Prints TAP.
cd "${0%/*}/../.." || exit 1
PBFT_BIN=$(realpath -m "${B:-build}/bin")
export PBFT_BIN
# Ignore a failed installation, because a test whose programs are missing reports itself as skipped.
scripts/deps.sh etcd
scripts/fetch-kubernetes
scripts/fetch-etcd
status=0
for test in differential go-client migrate patroni kubernetes tenants; do
	echo "# $test"
	"selftests/etcd/$test.sh" || status=1
done
echo "# differential, with etcd 3.5"
ETCD=$PBFT_BIN/../etcd-3.5/etcd selftests/etcd/differential.sh || status=1
exit $status
