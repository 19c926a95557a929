#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# An operation crashes the service on every replica. The log must name the option that skips it,
# and with that option the cluster must continue with the same program.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/services.sh
. "$USER_TEST/selftests/user/services.sh"

# run [OPTION...]: start four replicas with the service bomb.py.
run()
{
	pids=''
	for i in 0 1 2 3; do
		start $i --service exec:./bomb.py --service-time 2min --journal "journal.$i" --journal-size 16M "$@"
	done
}
# gone_from N: succeed if at least N replicas have exited. A lagging replica may never reach the
# operation that crashes the service, because the others are gone.
gone_from()
{
	n=0
	for p in $pids; do
		if gone "$p"; then n=$((n + 1)); fi
	done
	[ "$n" -ge "$1" ]
}
all_gone() { gone_from 4; }
option() { sed -n 's/.*; if all replicas exit with this error, start each with \(--skip [0-9]*\.[0-9]*\)$/\1/p' "log.$1"; }

# Write a counter service that crashes at the operations "bomb" and "mine". It sends its results
# only at the end of a batch, so it crashes before it has answered any operation of that batch.
sed 's/^        name, at.*/&\n        assert name not in (b"bomb", b"mine")/' "$USER_TEST/Documentation/examples/counter.py" >bomb.py
chmod +x bomb.py

new_cluster
for mode in '' --tentative; do
	# shellcheck disable=SC2086 # no mode is one as well
	run --genesis $mode
	[ "$(call visits)" = 1 ] || bail "no answer: $(tail -n 1 err log.0)"
	caught_up
	seconds=300 kv 101 call bomb >bomb.out 2>&1 &
	waits=$!
	seconds=300 kv 102 call visits >visits.out 2>&1 &
	also=$!
	check "an operation that crashes the service stops the replicas that execute it ${mode:-}" \
		within 120 gone_from 2
	within 5 all_gone || stop_all
	for i in 0 1 2 3; do option $i; done >options
	skip=$(sort -u options)
	[ "$(wc -l <options)" -ge 2 ] && [ "$(sort -u options | wc -l)" = 1 ]
	ok $? "the replicas' logs name the same option to skip the operation: $skip"
	# shellcheck disable=SC2086 # two words each
	run $skip $mode
	check "with --skip the client of the crashing operation stops waiting" \
		within 120 gone $waits
	check "the client of the skipped operation gets an error" \
		grep -q 'refused: the operation was skipped' bomb.out
	check "another waiting client completes after the skip" within 120 gone $also
	[ "$(cat visits.out)" = 2 ] && [ "$(call visits)" = 3 ]
	ok $? "no other operation is lost by the skip"

	caught_up
	for p in $pids; do kill -9 "$p"; done
	within 60 all_gone || bail "a replica does not end"
	# shellcheck disable=SC2086
	run $mode
	[ "$(call visits)" = 4 ]
	ok $? "the databases remember the skip: another start needs no option"
	check "all replicas have the same state after the skip" within 120 same_state 8
	stop_all
	# shellcheck disable=SC2086
	run --skip 1.1 $mode
	[ "$(call visits)" = 5 ] && within 60 grep -q 'skip 1.1 has no effect here' log.0
	ok $? "a replica warns if asked to skip an operation that it has executed"
	stop_all
	rm -rf db.* journal.* status.*
done

# refused OPTION...: succeed if pbftd refuses to start with these options
refused() { ! "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-1.key --db none "$@" 2>out; }
taken=''
for wrong in 4711 4711. .3 0.1 1.0 a.b 1.2.3 1.9999999 -1.1; do
	refused --service exec:./bomb.py --skip=$wrong && grep -q 'is not an operation, named by its batch' out ||
		taken="$taken $wrong"
done
[ -z "$taken" ]
ok $? "malformed arguments of --skip are refused$taken"
refused --skip 1.1 && grep -q 'skip is for a service of your own' out
ok $? "--skip is refused for the built-in key-value store"
done_testing
