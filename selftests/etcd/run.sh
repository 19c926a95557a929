#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The long tests of pbft-etcd, after installing the programs that they run. Prints TAP.
cd "${0%/*}/../.." || exit 1
PBFT_BIN=$(realpath -m "${B:-build}/bin")
export PBFT_BIN
# A test whose programs are missing reports that it is skipped.
scripts/deps.sh etcd
scripts/fetch-kubernetes
status=0
for test in differential go-client migrate patroni kubernetes; do
	echo "# $test"
	"selftests/etcd/$test.sh" || status=1
done
exit $status
