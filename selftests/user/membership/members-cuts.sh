#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# All daemons are killed at the same step of an epoch change, for each step in turn.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

mkdir programs
ln -s "$bin/pbftctl" "$bin/pbft-kv" programs
ln -s "$bin/cut-pbftd" programs/pbftd
bin=$dir/programs

alive() { for m in 0 1 2 3; do gone "$(cat pid.$m)" || echo $m; done; }
cut_or_done() { [ "$(alive | wc -l)" -lt 3 ] || gone "$submitter"; }
completes() { wait "$submitter" && votes 0 1 2 3 && kv 100 cas step $((step - 1)) "$step"; }

journal_size=16M
new_cluster Window=16 CheckpointInterval=8 Timeout=500ms
found
for m in 0 1 2 3; do boot $m --genesis; done
kv 100 put step 0 || bail "no answer"
for m in 0 1 2 3; do within 300 [ -f db.$m/members/cluster.conf ] || bail "not founded"; done
for step in $(seq 30); do
	signed next rekey || bail "no change: $(cat out)"
	echo "$step" >./cut
	submit next &
	submitter=$!
	within 300 cut_or_done
	left=$(alive | xargs)
	rm ./cut
	[ "$left" != '0 1 2 3' ] || break
	# shellcheck disable=SC2086 # one word a machine
	halt KILL $left 2>/dev/null
	for m in 0 1 2 3; do boot $m; done
	check "after a crash at step $step the epoch begins, all vote, and nothing is lost" \
		completes
done
check "without a crash the epoch begins, all vote, and nothing is lost" completes
# Expect at least 11 steps: two fsync() calls for each of four files, one for the journal, and one
# key rotation for each of two keys.
check "a crash was injected at each of at least 11 steps" [ "$step" -gt 11 ]
done_testing
