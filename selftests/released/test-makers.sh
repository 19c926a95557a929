#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The scripts that store a cluster still work with the present programs, so that they are ready when
# a format gets a new version. Prints TAP.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # check() calls the function
. "${0%/*}/../user/lib.sh"
skip_without redis-cli mdb_dump
tap_log=$dir/log

# stores FILE SCRIPT [ARGUMENT...]: succeed if the script, run in a new directory, leaves this file
stores()
{
	(cd "$(mktemp -dp "$dir")" &&
		timeout 300 "$USER_TEST/selftests/released/$2" "$bin" ${3:+"$3"} && [ -e "$1" ])
}

check "make.sh stores a cluster" stores dump.expected make.sh
check "make.sh stores a service" stores db0 make.sh "$USER_TEST/Documentation/examples/counter.py"
for kind in redis mvcc members limit open version packed origin; do
	check "make.sh stores the kind $kind" stores db0 make.sh $kind
done
check "make.sh stores a snapshot" stores cluster.conf make.sh snapshot
check "make.sh stores bundles" stores bundles make.sh bundle
check "make-joined.sh stores two machines" stores 2.bundle make-joined.sh
check "make-ledger.sh stores cards and proofs" stores backup make-ledger.sh
check "make-roles.sh stores a cluster with roles" retry 300 stores backup make-roles.sh
if build_release 0.5.0 pbftctl pbft-kv; then
	bin=$old
	for kind in power-cut view-change change-waits; do
		check "make-crash.sh stores the kind $kind" stores dump.expected make-crash.sh $kind
	done
else
	skip make-crash.sh "this tree has no history"
fi
done_testing
