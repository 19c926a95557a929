#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Revisions rise through any series of restores, whichever snapshot each one takes.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# The first write comes at once, before any vote on the cluster version.
rises()
{
	restore "$1"
	app put key "$1" && before=$last && last=$(app revision) && [ "$last" -gt "$before" ]
	ok $? "restoring $2 raises the revision"
	diag "revision $last"
}
save() { { votes 0 && ctl snapshot save m0 "$1"; } || bail "no snapshot: $(cat err)"; }

join_all
within 120 has_version 4 || bail "the cluster does not reach version 4"
last=$(app revision)
save original
rises original "a snapshot"
save restored
rises restored "a snapshot of the restored cluster"
rises restored "that one again"
rises original "the oldest one"
check "revisions have at most 14 digits, as Lua needs" [ ${#last} -le 14 ]

cp app/cluster.conf current.conf
restore original
check "an application with the old file is told of a restore" \
	exits 3 'before a restore' pbft-kv -c current.conf -k app/client.key -t 4 get key
done_testing
