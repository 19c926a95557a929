#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# An operation that crashes the service on a quorum is refused, without an operator's help.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

skip_without python3

# fragile NAME: write NAME.py, a counter service that crashes at the operations NAME and "bomb"
fragile()
{
	sed "s/^\( *\).*b\"g\".*/\1assert name not in (b'bomb', b'$1')\n&/" \
		"$USER_TEST/Documentation/examples/counter.py" >"$1.py"
	chmod +x "$1.py"
}
run() { boot "$1" --service "exec:./$2.py" --service-time 2min --genesis ${3:+"$3"}; }
follows() { at_least 3 last_exec "$(field 0 last_exec)"; }
counts() { [ "$(kv 100 call "$1")" = "$2" ]; }

seconds=300
fragile bomb
fragile mine
new_cluster Window=64 CheckpointInterval=16 Heartbeat=5s
found
run 0 bomb
run 1 bomb --tentative
run 2 bomb
run 3 mine
members >out
counts visits 1 || bail "no answer: $(tail -n 1 log.0)"
halt TERM 3
check "an operation that crashes the service on all running replicas is refused" \
	says 'the operation was skipped' kv 101 call bomb
check "the log reports that the operation fails on a quorum" logs 1 'fails on a quorum'
check "the cluster continues with its state after the refused operation" counts visits 2
run 3 mine
check "a replica that was down catches up past the refused operation" within 300 follows
ends_one() { kv 100 call mine >out && grep -q 'unless a quorum' log.3 &&
	grep -qs '"mine"' db.3/evidence; }
check "an operation that crashes one replica's service is executed by the others" \
	within 300 ends_one
check "the operation that crashed one replica's service has taken effect" \
	counts mine $(($(cat out) + 1))
done_testing
