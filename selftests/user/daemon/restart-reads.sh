#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A restarted replica refuses reads for a log window. After a rolling restart, a cluster from pbftctl
# init must pass that window by itself, although it has neither clients nor heartbeats.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# shown I NAME: print a number of machine I's status
shown() { pbftctl show "$(db "$1")" --json | sed -n "s/^ *\"$2\": \([0-9]*\).*/\1/p" | head -n 1; }
is_stable() { [ "$(shown "$1" h)" -ge "$2" ] && [ "$(shown "$1" last_exec)" -ge "$2" ]; }
total() { echo $(($(shown 0 "$1") + $(shown 1 "$1") + $(shown 2 "$1") + $(shown 3 "$1"))); }

# The test's reads would advance the log if they were ordered, so wait without them.
all_execute()
{
	for n in 0 1 2 3; do within 60 is_stable "$n" "$1" || return; done
}

reads_are_unordered()
{
	refused=$(total reads_refused) reads=$(total reads)
	for _ in 1 2 3 4 5; do [ "$(app get first)" = 1 ] || return; done
	[ "$(total reads_refused)" = "$refused" ] && [ "$(total reads)" -ge $((reads + 15)) ]
}

window=256
ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" --set Heartbeat=600s ||
	bail "init failed: $(cat err)"
ctl join cluster/clients.bundle --dir app || bail "the client cannot join: $(cat err)"
for id in 0 1 2 3; do
	pbftctl join "$(bundle $id)" --userspace --dir m$id >command.$id || bail "machine $id cannot join"
	run $id --journal-size 256M
done
app put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
votes 0 1 2 3 || bail "a replica does not vote"
for id in 1 2 0 3; do
	floor=$(($(shown $id h) + window))
	{ stop $id && run $id --journal-size 256M && logs $id ready && votes $id; } ||
		bail "replica $id does not restart: $(tail -n 1 "log.$id")"
	# A primary does not pad for itself. It normally hands over when it stops.
	[ "$(shown $id primary)" = $id ] || check "the log passes the window of replica $id" all_execute $floor
done
check "no replica refuses a read" reads_are_unordered
check "the padding has ended there" [ "$(shown 0 last_exec)" -lt $((floor + 64)) ]
done_testing
