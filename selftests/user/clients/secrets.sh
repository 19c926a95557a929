#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Keys and data reach no message and no file that everybody can read, and control no terminal. The
# two kinds of keys are not confused, and a private one may come from a pipe.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without script
umask 022
ctl() { "$bin/pbftctl" "$@"; }
python()
{
	PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib" python3 -B "$@"
}

new_cluster
ctl genkey admin.key
ctl pubkey --sign admin.key >admin.pub
head -c 44 admin.key >unmarked.key
chmod 600 unmarked.key
found() { ctl found -c cluster.conf --admin "$1" keys/replica-?.key >founded; }

for mode in 644 600; do
	chmod $mode admin.pub
	check "found does not take a public key of mode $mode for a private one" \
		exits 1 'holds a public key' found admin.pub
done
check "nor does pubkey" exits 1 'holds a public key' ctl pubkey admin.pub
check "nor does an open client" \
	exits 2 'holds a public key' "$bin/pbft-kv" -c cluster.conf --open -k admin.pub get a
check "found does not guess the kind of an unmarked file" exits 1 'does not say' found unmarked.key
check_is "such a file still opens" "$(ctl pubkey unmarked.key)" "$(ctl pubkey admin.key)"
check "found refuses the text of a private key" exits 1 'a private key was' found "$(cat admin.key)"
check "and that of a replica without its mark" \
	exits 1 'a private key was' found "$(head -c 44 keys/replica-1.key)"
printf '[Client]\nId = 200\nPublicKey = %s\n' "$(cat admin.key)" | cat cluster.conf - >leak.conf
check "a cluster file with a private key is refused" exits 1 'is a private key' ctl check leak.conf
found "$(cat admin.pub)" && grep -qxF "SignKey = $(ctl pubkey --sign admin.key)" founded
ok $? "the text of a public key's file is a public key"
mv founded cluster.conf
start_all --service mvcc --journal-size 32M

ctl genkey new.key
ctl pubkey new.key >new.pub
check "a step refuses a private key" \
	exits 1 'a private key was' ctl change -c cluster.conf client 200 "$(cat new.key)"
ctl change -c cluster.conf client 200 "$(cat new.pub)" revoke 103 >steps &&
	grep -qxF "client 200 $(ctl pubkey new.key)" steps && grep -qx 'revoke 103' steps
ok $? "a step takes the text of a public key's file"

# hides COMMAND...: the command fails with a message that lacks the key
secret=$(cat unmarked.key)
hides() { ! "$@" >out 2>&1 && grep -q 'a key' out && ! grep -qF "${secret%=}" out; }
check "pbft-kv does not print a key that is given as -k" hides kv 100 -k "$secret" get first
check "nor as -c" hides kv 100 -c "$secret" get first
check "nor as PBFT_KEY" hides env PBFT_KEY="$secret" "$bin/pbft-kv" -c cluster.conf get first
check "nor does pbftctl" hides ctl pubkey "$(cat admin.key)"
check "nor does pbftd" hides "$bin/pbftd" -u -c cluster.conf -k "$secret" --db none
check "not even as its cluster file" hides "$bin/pbftd" -u -c "$secret" -k admin.key --db none
check "nor does Python" \
	hides python -c 'import pbft, sys; pbft.Client(sys.argv[1], "")' "$secret"

# is_private COMMAND...: the command's output goes to a new file, which others then cannot read
is_private() { rm -f file && "$@" >file 2>err && [ -s file ] && [ "$(stat -c %a file)" = 600 ]; }
for command in dump list 'get first' 'range first' 'watch first --rev 1 --count 1'; do
	# shellcheck disable=SC2086 # several words
	check "the file of pbft-kv $command is private" is_private kv 100 $command
done
check "so is that of a snapshot" is_private ctl snapshot save ./db.0 -
check "and that of pbftd --dump-records" is_private "$bin/pbftd" --dump-records --db db.0
chmod 640 file && kv 100 dump >file
check_is "a file that is shared with a group stays so" "$(stat -c %a file)" 640

evil=$(printf 'x\033[2K\r\302\233\177')
kv 100 put "$evil" "$evil" || bail "the put fails"
is_harmless()
{
	script -qec "$bin/pbft-kv -c cluster.conf -k keys/client-100.key $1" /dev/null >screen </dev/null &&
		tr -d '\r' <screen >text && grep -q '2K' text && ! LC_ALL=C grep -q '[^[:print:]	]' text
}
export evil
# shellcheck disable=SC2016 # for the inner shell
for command in 'list x' 'dump x' 'get "$evil"' '--json dump x' 'range --prefix x'; do
	check "pbft-kv $command does not control a terminal" is_harmless "$command"
done
check_is "a pipe gets the exact bytes" "$(kv 100 get "$evil")" "$evil"

# The descriptors 3, 4 and 5 are pipes with an administrator's, a client's and its new key.
apply_from_pipes()
{
	grep . admin.key | { grep . keys/client-102.key | { grep . new.key |
		ctl apply -c cluster.conf -k /dev/fd/3 -k /dev/fd/4 --new-key /dev/fd/5 \
			rotate 102 "$(ctl pubkey new.key)" 5<&0 >out; } 4<&0; } 3<&0
}
check "apply takes all its keys from pipes" apply_from_pipes
check "the change has taken effect" kv 102 -k new.key put rotated 1
done_testing
