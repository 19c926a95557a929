#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The clusters of the other tests have the settings that users get from pbftctl init.

# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

settings() { sed '/^$/q; /^Id =/d; /^Approvals =/d' "$1"; }

ctl init "$(address 0)" "$(address 1)" "$(address 2)" "$(address 3)" --set Window=128 >out ||
	bail "init failed"
new_cluster Window=128
found	# which writes out every setting, as init does
check_is "new_cluster has the settings of pbftctl init" \
	"$(settings cluster.conf)" "$(settings cluster/cluster.conf)"
done_testing
