#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Damage that a read or a write meets is repaired, and never enters a digest or a snapshot.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

batches()
{
	pbft-bench -c app/cluster.conf -k app/client.key -w put --key-space 1 --warmup 0 -n "$1" \
		>bench 2>&1 || bail "no answer"
}

# damage TEXT OFFSET BYTE: change a byte at that offset from each copy of TEXT on machine 3. That has
# restarted, so its cache is empty, and has finished its scrub, which would find the damage first.
damage()
{
	{ votes 3 && within 120 has_executed && stop 3 && run 3 && votes 3 &&
		logs 3 'scrub has verified'; } || bail "machine 3 does not restart"
	kill -STOP "$(cat pid.3)"
	overwrite "$@"
	kill -CONT "$(cat pid.3)"
}

overwrite()
{
	grep -abo "$1" "$(db 3)/data.mdb" >places || bail "$1 is not in the database"
	while IFS=: read -r place _; do
		printf %b "$3" | dd of="$(db 3)/data.mdb" bs=1 seek=$((place + $2)) conv=notrunc 2>/dev/null
	done <places
}

last_batch() { pbftctl show "$(db "$1")" --json | sed -n 's/^ *"last_exec": *\([0-9]*\).*/\1/p' | head -n 1; }
has_executed() { [ "$(last_batch 0)" -le "$(last_batch 3)" ]; }
is_confirmed() { ctl snapshot save "$(db 3)" backup --timeout 120 && ! grep -q 'not known' err; }
is_repaired() { votes 3 && within 120 is_confirmed; }
read_meets_it() { [ "$(app get read)" = needle ] && grep -q 'a read has met damage' log.3; }

join_all
logs 3 'cluster version is now' || bail "machine 3 does not take part"

app put first-page right-value
damage right-value 0 R
app put other 1
check "a write to the page of a damaged value notices it" logs 3 'does not match its digest'
check "the replica repairs itself" is_repaired
check "its snapshot has the right value" grep -qa right-value backup

# The byte that is changed from here on is the length of the key in an event.
app put written needle
damage writtenneedle -4 '\011'
app cas written needle again
check "a write meets damage" logs 3 '1 of the database.s pages are damaged'
check "the same process repairs itself" is_repaired

app put read needle
batches 100
damage readneedle -4 '\011'
batches 40
check "a read meets damage, and the client gets the right value" within 120 read_meets_it
check "the scrub repairs it" logs 3 '1 damaged, 1 repaired'

stop 3
overwrite 'Endpoint = ' 0 e
: >log.3
run 3
check "a replica starts although its list of members is damaged" logs 3 'pages are damaged'
check "it repairs that list" is_repaired

stop 3
ctl snapshot save "$(db 3)" backup --stopped
check "a stopped replica cannot know whether its state is confirmed" grep -q 'not known whether a quorum' err
done_testing
