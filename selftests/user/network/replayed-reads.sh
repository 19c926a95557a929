#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The READs of a client's newest session are recorded and sent again. The filter of repeated datagrams
# has forgotten some of them, but none is executed.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# Outside of a namespace of our own, the capture would see other programs' traffic.
unshare -rn true 2>/dev/null || skip_all 'there is no network namespace to capture in'

counter() { sed -n "s/.*\"$2\": *\([0-9]*\).*/\1/p" "$1" | head -n 1; }

join_all --set Timeout=10s
# Without machine 3, every read needs machine 1, which has thus answered all when the client ends.
stop 3
python3 "$USER_TEST/selftests/user/network/replay.py" 127.0.0.2 "$port" \
	"pbftctl show $(db 1) --json >before" \
	pbft-bench -c app/cluster.conf -k app/client.key -w get --warmup 0 --ops 20000 ||
	bail "the reads cannot be recorded"
pbftctl show "$(db 1)" --json >after
check "replayed READs pass the filter, and are dropped" \
	[ "$(counter after reads_dropped)" -gt "$(counter before reads_dropped)" ]
check "none is executed" [ "$(counter after reads)" = "$(counter before reads)" ]
check "the client can still read" [ "$(app get first)" = 1 ]
done_testing
