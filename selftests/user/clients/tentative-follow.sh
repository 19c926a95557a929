#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The poll of follow meets a tentative batch. It must not see that batch before its commit, and must
# not turn tentative execution off.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/services.sh
. "$USER_TEST/selftests/user/services.sh"

total() { echo $(($(field 0 "$1") + $(field 1 "$1") + $(field 2 "$1") + $(field 3 "$1"))); }
reaches() { [ "$(total "$1")" -ge "$2" ]; }
shows() { grep -qw "$1" followed; }
lacks() { ! shows "$1"; }

# pay AMOUNT: make a payment, which the service publishes
pay() { call "pay 101 $1" >out || bail "the payment fails: $(cat err)"; }

# The proxies read the types of messages, so this cluster does not encrypt.
new_cluster Heartbeat=600s Timeout=600s TimeoutMax=600s Encrypt=no
for r in 0 1 2 3; do
	python3 "$USER_TEST/selftests/user/clients/hold_commits.py" $((port + r)) &
	pids="$pids $!"
	start $r --genesis --listen "127.0.0.2:$((port + r))" --tentative --service-time 2min \
		--service "exec:$USER_TEST/userspace/python/examples/ledger.py"
done
for r in 0 1 2 3; do within 120 grep -q 'cluster version is now' log.$r || bail "replica $r is not up"; done
pay 1111
"$bin/pbft-kv" -c cluster.conf -i 101 -k keys/client-101.key -t 600 follow >followed &
follower=$!
pids="$pids $follower"
within 120 shows 1111 || bail "follow shows nothing"

# The follower falls behind, so that its next poll arrives after the tentative batch has begun.
kill -STOP $follower
pay 2222
caught_up
held=$(total reads_held)
: >hold
pay 3333
kill -CONT $follower
check "a quorum holds the poll" within 120 reaches reads_held $((held + 3))
check "follow does not show the uncommitted payment" lacks 3333
rm hold
check "it does after the commit" within 120 shows 3333

# Without the commits, a payment has a result only if a quorum executes it tentatively.
caught_up
: >hold
call 'pay 101 4444' >out
ok $? "the next batch executes tentatively too"
rm hold
done_testing
