#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The directory of pbftctl init stays usable while machines are replaced and keys are rotated.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
# shellcheck disable=SC2119 # the clusters need no options
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

refuses() { pattern=$1 && shift && ! ctl "$@" && grep -q -e "$pattern" err; }
key_in() { sed -n 's/^Key = //p' "$1"; }
epoch_in() { sed -n 's/^Epoch = //p' "$1"; }
released() { ctl wait "$(db "$1")" --released --timeout 120; }

# A client that joins now with clients.bundle has the directory's cluster file, and is served.
newcomer()
{
	rm -rf new && ctl join cluster/clients.bundle --dir new &&
		cmp new/cluster.conf cluster/cluster.conf &&
		pbft-kv -c new/cluster.conf -k new/client.key -t 120 put new 1
}

# rotate DIR KEY: replace the only client key by the new file KEY, with the files in DIR
rotate()
{
	pbftctl genkey "$2" &&
		pbftctl change -c "$1/cluster.conf" rotate 100 "$(pbftctl pubkey "$2")" >next &&
		ctl sign next -c "$1/cluster.conf" -k "$dir/cluster/admin.key" &&
		ctl submit next -c "$1/cluster.conf" -k "$1/client.key" --new-key "$2" --timeout 120
}

join_all
ctl invite "$(machine 4)" --replace "$(machine 3)" || bail "$(cat err)"
first=$(key_in "$(bundle 4)")
check "invite can be repeated while its change is pending" \
	ctl invite "$(machine 4)" --replace "$(machine 3)"
check "the repeated invite keeps the machine's key" [ "$(key_in "$(bundle 4)")" = "$first" ]
{ join_machine 4 && votes 4 && released 3; } || bail "machine 3 is not replaced"
check "the next change after invite --replace is written for the new epoch" agree rekey
check "clients.bundle has the new epoch" [ "$(epoch_in cluster/clients.bundle)" = 3 ]
check "a new client joins with the current cluster file" newcomer

joined() { ctl invite "$(machine 3)" && grep -q 'joined already' out; }
check "a replaced machine that still runs is not given its first bundle" within 120 joined
stop 3
rm -r m3
first=$(key_in "$(bundle 3)")
check "a reinstalled machine is invited under its old name" ctl invite "$(machine 3)" --add
check "its bundle has a new key" [ "$(key_in "$(bundle 3)")" != "$first" ]
join_machine 3
check "the reinstalled machine votes" votes 3
echo notes >"$(bundle 7)"
check "invite overwrites no other file" refuses 'move it away' invite "$(machine 7)"

check "the only client key is rotated" rotate cluster second.key
check "client.key is the new key" cmp second.key cluster/client.key
check "clients.bundle has the new key" newcomer
check "invite works after the rotation" ctl invite "$(machine 5)"
check "a client's machine joins again with the new bundle" ctl join cluster/clients.bundle --dir app
check "that machine is served with the new key" app put rotated 1

check "the key is rotated with the files of a client" rotate app third.key
check "the default directory follows that rotation" cmp third.key cluster/client.key

# The third rotation happens on a machine that does not have the directory.
{ ctl join cluster/clients.bundle --dir far && (cd far && rotate . ../fourth.key); } ||
	bail "the key is not rotated"
check "invite says what to do about a key that was rotated elsewhere" \
	refuses 'copy the new one to cluster/client.key' invite "$(machine 6)" --timeout 1
cp fourth.key cluster/client.key
check "invite works after that remedy" ctl invite "$(machine 6)"
check "and has put the key into clients.bundle" newcomer

ctl members -c cluster/cluster.conf -k cluster/client.key --print-file
check "members prints the current cluster file" cmp out cluster/cluster.conf
pbftctl genkey own.key
check "invite writes no bundle for a key that is not the standby's" \
	refuses 'has no standby' invite "$(machine 6)" --standby-key own.key
agree standby "$(machine 8)" "$(pbftctl pubkey own.key)" "$(pbftctl pubkey --sign own.key)"
stop_all
check "the bundle of a registered standby needs no cluster" ctl invite "$(machine 8)" --standby-key own.key
check_is "it has the given key" "$(key_in "$(bundle 8)")" "$(head -c 44 own.key)"
check "it cannot promote the standby" refuses excludes invite "$(machine 8)" --standby-key own.key --add
done_testing
