#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Whichever flush of a replica's start fails, the daemon reports that and does not crash.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

has_started() { grep -q 'ready at batch' log.0; }
is_decided() { gone "$pid" || has_started; }

new_cluster Window=16 CheckpointInterval=8
flush=1
while [ $flush -le 50 ]; do
	rm -rf db.0 journal
	LD_PRELOAD=$bin/lacking-host.so FLUSH_FAILS=$flush start 0 --genesis --journal journal --journal-size 16M
	within 120 is_decided || bail "the replica neither starts nor ends"
	! has_started || break
	wait "$pid"
	status=$?
	[ $status -gt 0 ] && [ $status -lt 128 ] && grep -q 'Input/output error' log.0
	ok $? "if flush $flush fails, the daemon names the error and exits (status $status)"
	flush=$((flush + 1))
done
[ $flush -gt 1 ] && has_started
ok $? "all flushes of a start were tried"
done_testing
