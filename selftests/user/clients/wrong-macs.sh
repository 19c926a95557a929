#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A client sends requests whose MAC is right only at the primary, under ever new ids of its key and
# with correct requests in between. Only the first few may cost a view change.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

rounds=40

new_cluster Window=64 CheckpointInterval=32 Timeout=2s
start_all --service mvcc
all_ready
caught_up
before=$(field 1 view)

"$bin/faulty-client" -c cluster.conf -k keys/client-101.key --rounds $rounds \
	--seconds 300 macs-primary >out 2>&1
diag "$(cat out)"
check "the key's correct requests are answered between $rounds wrong ones" grep -q "^sent $rounds " out
check "another key is served" kv 100 put other 1
caught_up
views=$(($(field 1 view) - before))
diag "$views view changes"
# Without a defence each round costs one. The bound leaves room for those of a busy machine.
check "they cause few view changes" [ $views -le $((rounds / 3)) ]
done_testing
