#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The first start after pbftctl join: a faulty machine cannot cost a correct one its vote, and a
# machine that has lost its disk never starts as new.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

list() { echo "$(db "$1")/members/joined.1"; }
complete() { [ -s "$(list "$1")" ] && ! grep -qa -e '-\{32\}' "$(list "$1")"; }
relays() { grep -qa "$(od -An -v -tx1 "$(list "$2")" | tr -d ' \n')" "$(db "$1")/members/relayed.1"; }
decided() { logs "$1" 'cluster begins\|joined before'; }
begin() { for m; do decided "$m" && grep -q 'cluster begins' "log.$m" || return; done; }
recognized() { for m; do decided "$m" && grep -q 'joined before' "log.$m" || return; done; }
undecided() { for m; do ! grep -q 'cluster begins\|joined before' "log.$m" || return; done; }
wipe() { stop "$@" && for m; do rm -r "m$m"; done; }

# ---- machine 3 lists a false nonce for machine 2

init_cluster
join_machine 3
logs 3 'waits for' && stop 3
LC_ALL=C sed -i "s/\\(-\\{64\\}\\)-\\{32\\}/\\1$(printf %032d 0)/" "$(list 3)"
run 3
for m in 0 1 2; do join_machine $m; done
check "doctor on the accused machine names the machine with the false list" \
	finds 2 first-start 'waits for replica 3, whose list has a nonce'
check "doctor on another machine names it too" finds 0 first-start 'replica 3, whose list'
check "one voter's false list takes no vote away, and nobody begins with it" undecided 0 1 2
wipe 3
join_machine 3
check "the others begin when that machine has joined again" begin 0 1 2
check "its first join is remembered" recognized 3
check "it votes when it has recovered" votes 3

# ---- machine 3 lets machines 0 and 1 begin, and never answers machine 2

anew
join_machine 0
join_machine 3
within 120 grep -qsa -e '[0-9a-f]\{32\}-\{64\}[0-9a-f]\{32\}' "$(list 0)" ||
	bail "machine 0 does not record the nonce of machine 3"
stop 3
join_machine 1
join_machine 2
check "a voter learns a nonce from the lists that the others relay" within 120 complete 2
for m in 0 1; do within 120 relays $m 2 || bail "the list of machine 2 is not relayed"; done
stop 2
run 3
check "the others begin while machine 2 is slow" begin 0 1 3
app put key value || bail "the cluster does not answer"
stop 3
run 2
check "machine 2 begins too, though it has never heard from machine 3" begin 2
check "the three correct machines serve" app put key other

# ---- lost disks

wipe 2
join_machine 2
check "a second join is recognized while a voter is down" recognized 2

# Earlier releases have stored their own lists and no others.
wipe 2
rm m?/r/db/members/relayed.1
join_machine 2
check "the lists of two voters of an earlier release suffice for that" recognized 2
wipe 2
stop 1
join_machine 2
check "with only one such list, the machine waits" finds 2 first-start 'replicas 1 and 3 to join'
check "one such list neither proves a second join, nor is it ignored" undecided 2
run 1
check "the machine goes on when a second voter is back" recognized 2

# ---- a bundle of another cluster, and a forgotten machine

anew
ctl init -o other "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)"
for m in 0 1 2; do join_machine $m; done
check "doctor names the machine that has not joined" \
	finds 0 first-start "waits for replica 3 to join.* at $(machine 3)"
check "doctor's exit status says that the cluster is stalled" [ "$status" = 5 ]
ctl show m0
check "other commands say what the daemon waits for" grep -q 'waits for replica 3' err
# Without a name, doctor looks for the services of systemd in /var/lib/pbft.
# shellcheck disable=SC2016 # the inner shell expands it
as_service='mount -t tmpfs none /var/lib && ln -s "$PWD/m0" /var/lib/pbft'
if unshare -m sh -c "$as_service" 2>/dev/null; then
	unshare -m sh -c "$as_service && pbftctl doctor" >out 2>&1
	check "doctor finds a waiting service by itself" grep -q 'waits for replica 3' out
else
	skip "doctor finds a waiting service by itself" "there is no mount namespace"
fi
kill -STOP "$(cat pid.0)"
check "doctor notices that a waiting daemon hangs" finds 0 daemon-stuck
kill -CONT "$(cat pid.0)"
from=other join_machine 3
from=cluster
check "doctor names the machine with the bundle of another cluster" \
	finds 0 first-start 'replica 3, where a daemon answers that has not joined this cluster'
wipe 3
join_machine 3
check "all begin when it has joined with the right bundle" begin 0 1 2 3

# ---- stored lists. The archives have a fixed port, so they need a network namespace.

if ! own_network; then
	skip "stored lists prove a second join" "there is no network namespace"
	done_testing
fi
for archive in "$USER_TEST"/selftests/released/joined-*.tar.xz; do
	stop_all
	rm -rf m[0-9]*
	tar -xJf "$archive" --no-same-owner || bail "$archive cannot be unpacked"
	run 0
	[ -e "$(db 0)/members/relayed.1" ] || run 1
	pbftctl join 2.bundle --userspace --dir m2 >command.2 && run 2
	check "${archive##*/}: the stored lists prove a second join" recognized 2
done
done_testing
