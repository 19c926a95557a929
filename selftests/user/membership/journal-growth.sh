#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A running daemon prepares the space by which its journal is enlarged, and the next epoch uses it.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

has_all_blocks() { [ "$(du -k "m$1/r/journal" | cut -f 1)" -ge 32768 ]; }

join_all
votes 0 1 2 3 || bail "the replicas do not vote"
truncate -s 8T m0/r/journal
check "a daemon warns of an enlargement that its disk cannot hold" logs 0 'MB of holes.*truncate'
check "it leaves the disk's space alone" [ "$(du -k m0/r/journal | cut -f 1)" -lt 20000 ]
for m in 0 1 2 3; do truncate -s 32M "m$m/r/journal"; done
for m in 0 1 2 3; do
	check "daemon $m reports that its journal has grown" logs $m 'has grown to 32 MB'
	check "the journal of daemon $m has no hole" has_all_blocks $m
done
check "a write succeeds" app put second 2
check "the next epoch can have a larger window" ctl apply set Window=32 --timeout 120
check_is "it has the write" "$(app get second)" 2
done_testing
