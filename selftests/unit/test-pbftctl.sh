#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests the commands of pbftctl that work without the kernel module. Prints TAP. PBFTCTL names the
# program; the default is build/bin/pbftctl.

# shellcheck source=selftests/tap.sh
. "${0%/*}/../tap.sh"
ctl=${PBFTCTL:-$(cd "$(dirname "$0")/../.." && pwd)/build/bin/pbftctl}
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
cd "$dir" || exit 1
umask 022

# run STATUS ARGS...: run pbftctl, and succeed if it exits with STATUS. Its standard output goes to
# ./out, and its standard error to ./err.
run()
{
	want=$1
	shift
	timeout 20 "$ctl" "$@" >out 2>err
	got=$?
	[ "$got" -eq "$want" ] && return 0
	echo "# pbftctl $*: status $got, wanted $want: $(head -n 1 err)"
	return 1
}

# line_is FILE TEXT: succeed if the first line of the file is exactly TEXT
line_is()
{
	[ "$(head -n 1 "$1")" = "$2" ] && return 0
	echo "# $1: $(head -n 1 "$1")"
	echo "# wanted: $2"
	return 1
}

mode()
{
	stat -c %a "$1"
}

# ---- genkey and pubkey
run 0 genkey a.key && [ "$(mode a.key)" = 600 ] && [ "$(cut -c 45- a.key)" = '#private-key' ]
ok $? "genkey FILE writes a key that only its owner can read"
cp a.key kept
run 1 genkey a.key && cmp -s a.key kept && line_is err "pbftctl genkey: a.key: File exists"
ok $? "genkey never overwrites a file"
run 0 pubkey a.key && cp out a.pub && [ "$(cut -c 45- a.pub)" = '#public-key' ]
ok $? "pubkey FILE prints a public key"
timeout 20 "$ctl" pubkey <a.key >out && cmp -s out a.pub
ok $? "pubkey reads standard input"
{ echo 'the key:' && cat a.key; } >second
{ read -r _ && timeout 20 "$ctl" pubkey; } <second >out 2>err && cmp -s out a.pub
ok $? "pubkey reads standard input from its current offset"
timeout 20 "$ctl" pubkey <&- 2>err
line_is err "pbftctl pubkey: standard input: cannot read the private key: Bad file descriptor"
ok $? "pubkey reports a closed standard input"
timeout 20 "$ctl" genkey 2>err | timeout 20 "$ctl" pubkey >out && [ ! -s err ] && ! cmp -s out a.pub
ok $? "genkey | pubkey, another key each time, no warning for a pipe"
(umask 027 && timeout 20 "$ctl" genkey >redirected.key) && [ "$(mode redirected.key)" = 600 ]
ok $? "genkey keeps everybody else from reading the file of its output"
# The test vector of RFC 7748, section 6.1: the private key 0x77..2a and its public key.
echo 'dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo=' >rfc.key
run 0 pubkey rfc.key && line_is out 'hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=#public-key'
ok $? "pubkey agrees with RFC 7748"
echo 'not a key' >bad.key
run 1 pubkey bad.key && grep -q 'bad\.key' err
ok $? "pubkey names a file that holds no key"

# ---- genconf and check
reps=0=10.0.0.1:7000,1=10.0.0.2:7000,2=10.0.0.3:7000,3=10.0.0.4:7000
run 0 genconf --replica $reps --clients 100-102 --keys keys --id 0x2a --set Timeout=300ms &&
	cp out c.conf && [ "$(find keys -name "*.key" | wc -l)" -eq 7 ] && [ "$(mode keys)" = 700 ] &&
	[ "$(stat -c %a keys/* | sort -u)" = 600 ]
ok $? "genconf makes a key for every node, mode 0600"
run 0 check c.conf &&
	line_is out "c.conf: cluster 0x000000000000002a, epoch 1: 4 replicas, 1 may be faulty, quorum 3, 3 clients"
ok $? "genconf writes a cluster file that check accepts"
run 0 pubkey keys/client-101.key && grep -q "^PublicKey = $(head -c 44 out)\$" c.conf
ok $? "the generated cluster file holds the public keys"
cp keys/replica-2.key kept
run 1 genconf --replica $reps --clients 100-102 --keys keys && cmp -s kept keys/replica-2.key &&
	[ ! -s out ] && line_is err "pbftctl genconf: keys/replica-0.key: File exists"
ok $? "genconf never overwrites a key"
mkdir part && : >part/replica-2.key
run 1 genconf --replica $reps --keys part && [ "$(ls part)" = replica-2.key ]
ok $? "genconf that fails leaves no keys behind"
run 1 genconf --replica ${reps%,*} --keys none && [ ! -e none ] &&
	line_is err "pbftctl genconf: the number of replicas must be from 4 to 64, and is 3: a Byzantine fault needs four machines; with --set FaultModel=crash, three tolerate a crash"
ok $? "genconf refuses a cluster of three replicas"
hint='a setting is written like Timeout=500ms, and man 5 pbft-cluster lists them'
run 1 genconf --replica $reps --keys none --set Windov=3 && [ ! -e none ] &&
	line_is err "pbftctl genconf: --set Windov=3: unknown key Windov in [Cluster] (did you mean \"Window\"?); $hint"
ok $? "genconf refuses an unknown key in --set"
run 1 genconf --replica $reps --keys none --set Mac=md5 && [ ! -e none ] &&
	line_is err "pbftctl genconf: --set Mac=md5: Mac = md5: neither siphash128 nor hmac(...), cmac(...) or blake2...; $hint"
ok $? "genconf refuses an unknown MAC algorithm"
run 0 genconf --replica $reps --keys cmac --set "Mac=cmac(aes)" &&
	line_is err "pbftctl genconf: warning: only replicas in the kernel may have Mac = cmac(aes); clients and userspace replicas support only siphash128 and hmac(sha256)" &&
	cp out cmac.conf && run 0 check cmac.conf && grep -q warning err
ok $? "genconf and check warn of a MAC that clients do not support"
run 2 genconf --replica 0:10.0.0.1 --keys none && run 2 genconf --replica $reps --keys none --clients 9-8
ok $? "genconf refuses malformed options"
run 0 genconf --replica $reps --clients 0000000000001000 --keys long && [ -e long/client-1000.key ] &&
	run 2 genconf --replica $reps --clients 000000000000100x --keys none
ok $? "genconf parses a long client id to its end"
run 0 genconf --replica '0=[fd00::1]:1,1=[fd00::2]:1,2=[fd00::3]:1,3=[fd00::4]:1' --keys six &&
	cp out six.conf && run 0 check six.conf
ok $? "genconf accepts IPv6 endpoints"
all=0
for c in "pubkey a.key" "check c.conf" genkey "genconf --replica $reps --keys full"; do
	# shellcheck disable=SC2086 # a command and its arguments
	timeout 20 "$ctl" $c >/dev/full 2>err && all=1
	grep -q "^pbftctl ${c%% *}: standard output" err && [ "$(wc -l <err)" -eq 1 ] || all=1
done
ok $all "commands fail if they cannot write to standard output"
timeout 20 "$ctl" genconf --replica $reps --keys full 2>err | :
[ ! -e full ]
ok $? "genconf leaves no keys behind if it cannot write its output"
sed 's/^Id = 2$/Id = 1/' c.conf >twice.conf
run 1 check twice.conf &&
	line_is err "pbftctl check: twice.conf:22: a second replica 1, the first is in line 17"
ok $? "check names file and line"
run 1 check missing.conf && line_is err "pbftctl check: missing.conf: No such file or directory"
ok $? "check names a missing file"
run 1 check a.key && line_is err "pbftctl check: a.key:1: there is text before the first section" &&
	run 1 setconf x a.key --key c.conf && ! grep -q -F "$(head -c 20 a.key)" err
ok $? "a private key in place of a cluster file is not printed"

# ---- mistakes that pbftctl refuses before it contacts the kernel
chmod 644 kept
run 1 setconf x c.conf --key kept && grep -q 'kept' err
ok $? "setconf refuses a key that others may read"
run 1 setconf x c.conf --key a.key &&
	line_is err "pbftctl setconf: c.conf: the key of a.key belongs to no replica there"
ok $? "setconf --self auto needs a replica's key"
run 1 setconf x c.conf --key keys/client-100.key &&
	line_is err "pbftctl setconf: c.conf: the key of keys/client-100.key is that of client 100"
ok $? "setconf --self auto says whose key it is"
run 2 setconf x c.conf --key a.key --self 64 && run 2 setconf x c.conf &&
	run 2 setconf x c.conf --key a.key --service web &&
	run 2 setconf x c.conf --key a.key --null-reply 8
ok $? "setconf refuses malformed options"
run 2 wait x && run 2 wait x --seq many && run 2 wait x --active --timeout soon &&
	run 2 wait x --active --timeout 18446744073s
ok $? "wait refuses malformed options"
run 2 rotate-key x 256 && run 2 show a b && run 2 up && run 2 up x --now &&
	run 2 recover x --wait --timeout soon && run 2 recover x --timeout 1
ok $? "rotate-key, show, up and recover refuse malformed arguments"

# ---- journal options of pbftctl up, and pbftctl journal
run 2 up x --journal j --journal-mode fast &&
	run 2 up x --journal j --journal-mode none &&
	run 2 up x --journal j --journal-size 15M &&
	run 2 up x --journal j --journal-size 64MB &&
	line_is err 'pbftctl up: --journal-size: "64MB" is not a size (in bytes, K, M or G) from 16M to 9223372036854775807' &&
	[ ! -e j ]
ok $? "up refuses malformed journal options, and makes no file"
run 2 journal && run 2 journal verify && run 2 journal write j && run 2 journal dump a b
ok $? "journal refuses malformed arguments"
run 1 journal verify j &&
	line_is err "pbftctl journal: j: cannot open the journal: No such file or directory"
ok $? "journal verify reports a missing file"
truncate -s 16M j
run 1 journal dump j && line_is err "pbftctl journal: j: there is no journal here"
ok $? "journal dump reports a blank file"
echo something else | dd of=j conv=notrunc 2>/dev/null
run 1 journal verify j &&
	line_is err "pbftctl journal: j: the file or device holds no journal, or both its superblocks are damaged"
ok $? "journal verify reports a file with foreign data"
truncate -s 100 j
run 1 journal verify j && line_is err "pbftctl journal: j: this is too short to be a journal"
ok $? "journal verify reports a file that is too short"

# ---- help and usage messages
run 2 && run 2 nothing && run 0 help && run 0 --help
ok $? "a missing or unknown command exits with status 2, and help with 0"
sed -n 's/^  \([a-z-]*\) .*/\1/p' out >commands
run 2 help nothing && line_is err "pbftctl: unknown command nothing; \"pbftctl help\" lists the commands"
ok $? "help reports an unknown command"
run 2 up x -zy && line_is err "pbftctl up: unknown option -z" &&
	run 2 up x --genesis=s && line_is err "pbftctl up: --genesis=s: this option takes no value" &&
	run 2 up x --new && line_is err "pbftctl up: unknown option --new"
ok $? "an unknown option is named"
all=0
while read -r c; do
	run 0 "$c" --help && head -n 1 out | grep -q "^usage: pbftctl $c " || all=1
	run 0 help "$c" || all=1
done <commands
[ "$(wc -l <commands)" -ge 14 ] || all=1
ok $all "every command has a help text"

done_testing
