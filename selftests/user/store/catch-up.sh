#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica of the cluster from pbftctl init fetches what it has missed, and not the whole state.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

STATE=8000000

# miss: write for more than two windows
miss() { for i in $(seq 64); do app put "missed-$i" "$i" || bail "no answer"; done; }

# again: start replica 3 with a status file
again() { rm -f status.3; run 3 --status status.3; }

# fetched_little: replica 3 has installed a state, for which it has received few bytes
fetched_little()
{
	within 120 installed && within 120 votes 3 || return
	bytes=$(sed -n '/"pages_patched"/,$s/^ *"bytes": \([0-9]*\).*/\1/p' status.3 | head -n 1)
	echo "# $bytes bytes, $(field 3 pages_patched) pages patched"
	[ "$(field 3 pages_patched)" -gt 0 ] && [ "$bytes" -lt $((STATE / 10)) ] &&
		[ "$(field 3 indexes)" -lt 32 ]
}
installed() { at_least 3 installed 1; }

# shows_progress: wipe replica 3, and succeed if doctor shows its progress before it has the state
shows_progress()
{
	stop 3
	rm "$(db 3)/data.mdb"
	with_fault delay:20 again
	within 120 progress_or_end && grep -q 'it has [0-9]* percent' found
}
progress_or_end() { has_finding 0 behind 'it has [0-9]* percent' || installed; }

# shellcheck disable=SC2119 # no options
join_all
seq $((STATE / 1000)) | sed "s/.*/key-&\t$(head -c 1000 /dev/zero | tr '\0' .)/" >records
app load records >/dev/null || bail "the store cannot be filled"
votes 3 || bail "replica 3 lags from the start"

stop 3
miss
again
check "a restarted replica fetches only changes" fetched_little

stop 3
miss
agree rekey || bail "no new epoch: $(cat err)"
miss
again
check "so does one that has missed an epoch" fetched_little

check "doctor shows the progress of a wiped replica" within 120 shows_progress
done_testing
