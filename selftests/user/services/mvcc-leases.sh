#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Leases keep expiring through restarts and new epochs, and holders get their grace after an outage.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

hold() { app put --lease "$(app lease grant 2)" holder alive; }
is_gone() { app get holder >/dev/null 2>&1; [ $? = 1 ]; }
expires() { hold && within 120 is_gone; }
crash() { kill -9 "$(cat "pid.$1")" && within 120 gone "$(cat "pid.$1")"; }

# in_turn HOW MACHINE...: end each of these machines by the function HOW, and start it again
in_turn()
{
	how=$1
	shift
	for n; do "$how" "$n" && run "$n" && votes "$n" && app put serving "$n" || return; done
}

start_over()
{
	stop 0 1 2 3 && rm -r cluster app m0 m1 m2 m3
}

# A wrong grace period lasts ten times Timeout, which is longer than this test waits.
join_all --set Timeout=15s
app lease grant 9000 >/dev/null
in_turn crash 1 2 3
check "a lease expires after the backups have crashed in turn" expires
in_turn stop 0 1 2 3
check "a lease expires after a rolling restart" expires
# An earlier release leaves no estimate of the lease clock.
upgrade() { stop "$1" && rm "$(db "$1")/lease-clock"; }
in_turn upgrade 0 1 2 3
check "a lease expires after a rolling upgrade" expires
agree rekey && votes 0 1 2 3
check "a lease expires in a new epoch" expires

start_over
join_all --set Timeout=500ms
# An idle primary orders two batches a second, and the voters' ticks add sixteen.
executed() { pbftctl show "$(db 1)" | sed -n '1s/.* executed \([0-9]*\).*/\1/p'; }
is_idle() { before=$(executed) && sleep 2 && [ $(($(executed) - before)) -le 8 ]; }
lease=$(app lease grant 9000)
check "a lease that is not due costs no batches" within 120 is_idle
has_aged() { [ "$(app --json lease show "$lease" | sed -n 's/.*"ttl": *\([0-9]*\).*/\1/p')" -le "$1" ]; }
check "its time to live falls meanwhile" within 120 has_aged 8992
for n in 0 1 2 3; do crash $n; done
for n in 0 1 2 3; do run $n; done
votes 0 1 2 3 && within 120 is_idle && has_aged 8994
ok $? "it does not rise through a crash of all daemons"
hold && app lease grant 9000 >/dev/null
within 120 is_gone && hold
for n in 0 1 2 3; do crash $n; done
sleep 2		# an outage lasts at least three times Timeout
began=$(date +%s)
for n in 0 1 2 3; do run $n; done
app put serving again && within 120 is_gone && within 120 expires
check "after an outage, leases do not age for ten times Timeout" [ $(($(date +%s) - began)) -ge 6 ]
stop 0 1 2 3

replicas=$(for n in 0 1 2 3; do printf '%s=%s,' $n "$(machine $n)"; done)
ctl genconf --replica "${replicas%,}" --clients 100-4195 --keys keys --set Window=16 \
	--set CheckpointInterval=8 -o cluster.conf
cp cluster.conf app/cluster.conf && cp keys/client-4195.key app/client.key
start_all --service mvcc
check "a lease expires in a cluster with 4096 clients" expires
done_testing
