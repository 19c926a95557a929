#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# genconf, from which the other tests have their clusters, writes the settings that init does.

# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

settings() { sed '/^$/q; /^Id =/d; /^Approvals =/d; /^Retain =/d' "$1"; }

# same_settings [KEY=VALUE]: does genconf write the settings that init does?
same_settings()
{
	rm -rf cluster keys
	ctl init "$(address 0)" "$(address 1)" "$(address 2)" "$(address 3)" ${1:+--set "$1"} >out ||
		return
	new_cluster "${1:-ReadOnly=yes}"
	found	# which writes out every setting, as init does
	[ "$(settings cluster.conf)" = "$(settings cluster/cluster.conf)" ]
}

check "genconf has the settings of pbftctl init" same_settings
check "an operation of 16 KB is part of its batch" grep -qx 'InlineMax = 16384' cluster/cluster.conf
check "init accepts a window that is too small for its own checkpoint interval" \
	same_settings Window=128
check "init accepts batches that are too small for its own InlineMax" same_settings BatchBytes=4096
done_testing
