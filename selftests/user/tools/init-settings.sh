#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# genconf, from which the other tests have their clusters, writes the settings that init does.

# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

settings() { sed '/^$/q; /^Id =/d; /^Approvals =/d; /^Retain =/d; /^#: /d' "$1"; }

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

init()
{
	rm -rf cluster
	# shellcheck disable=SC2046 # two words a setting
	"$bin/pbftctl" init "$(address 0)" "$(address 1)" "$(address 2)" "$(address 3)" \
		$(printf -- '--set %s ' "$@")
}

# chooses SETTING LINE: does init, given this setting, write this line?
chooses() { init "$1" >out && grep -qx "$2" cluster/cluster.conf; }

while read -r setting line; do
	check "for $setting, init chooses $line" chooses "$setting" "$line"
done <<END
Window=64 CheckpointInterval = 32
Window=16 CheckpointInterval = 8
Window=100 CheckpointInterval = 50
Window=1022 CheckpointInterval = 73
Window=2 Pipeline = 2
CheckpointInterval=4 Window = 128
CheckpointInterval=100 Window = 300
CheckpointInterval=512 Window = 1024
Pipeline=300 Window = 300
BatchBytes=1024 InlineMax = 512
InlineMax=60000 BatchBytes = 120000
Timeout=2min TimeoutMax = 2min
TimeoutMax=500ms Timeout = 500ms
END
check "genconf fits its settings too" same_settings Window=16
check "a window without a fitting interval gets its neighbour" exits 1 'set Window=38$' init Window=37
check "two values that conflict get a replacement for each" \
	exits 1 'set CheckpointInterval=32 or --set Window=128$' init Window=64 CheckpointInterval=64
check "two conflicts get values that end both" \
	exits 1 'fit is --set CheckpointInterval=32 with --set Timeout=1s$' \
	init Window=64 CheckpointInterval=64 Timeout=5s TimeoutMax=1s
check "a value that is out of range gets no false advice" exits 1 'bytes$' init BatchBytes=1
done_testing
