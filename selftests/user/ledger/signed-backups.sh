#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A backup from a workstation is current and signed, whatever the replica that is asked first sends.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# lies HOW: replica 3 sends this in place of a snapshot
lies()
{
	stop 3
	SNAPSHOT=$1 run 3
	votes 3 || bail "replica 3 does not vote"
}

# saves PATTERN: a backup has the latest write, and a warning gives this reason against replica 3
saves()
{
	mark=mark-$((count += 1))-
	app put "$mark" 1 2>err && ctl snapshot save backup --timeout 300 && cp err warnings &&
		grep -qa "$mark" backup && ctl verify backup && grep -q "replica 3 .*$1" warnings
}

# unsigned FILE: print the snapshot without its signatures
unsigned() { head -c "$(grep -abo 'kpbft snapshot v1' "$1" | tail -n 1 | cut -d : -f 1)" "$1"; }
refused() { rm -rf new && exits 1 "$1" pbftctl init a b c d -o new --from "$2" && [ ! -e new ]; }

count=0
join_all
check "the workstation saves" ctl snapshot save old
check_is "into a private file" "$(stat -c %a old)" 600
check "or into a pipe" sh -c 'pbftctl snapshot save - 2>err | pbftctl snapshot verify - | grep -q ^signed'
votes 0 && ctl snapshot save m0 local
check "a file from a replica's machine is signed too" ctl verify local
unsigned old >bare
check "verify refuses a snapshot that has lost its signatures" exits 1 'no signatures' pbftctl verify bare
check "so does init" refused 'no signatures.*--unconfirmed' bare

ctl invite reader --client && ctl join cluster/reader.bundle --dir reader && cp reader/cluster.conf stale.conf &&
	ctl apply allow part read /part/ assign reader part
check "a client that may not read everything gets none" \
	exits 1 'permission to read' pbftctl snapshot save no -c reader/cluster.conf -k reader/client.key

# A forger's own cluster, which is further ahead, signs a state of its own.
mkdir forger && cd forger || exit 1
{ ctl init "$(machine 7)" "$(machine 8)" "$(machine 9)" --set FaultModel=crash --set Window=16 \
	--set CheckpointInterval=8 && join_machine 7 && join_machine 8 && join_machine 9 &&
	for n in $(seq 40); do ctl snapshot save ../forged --timeout 300; done && stop 7 8 9; } ||
	bail "the forger fails: $(cat err)"
cd .. && unsigned forged >invented
check "init refuses a chain of the forger's own" refused 'another cluster' forged
check "so does snapshot verify, without an option" exits 1 'another cluster' pbftctl snapshot verify forged
check "also without its signatures" exits 1 'belongs to cluster' pbftctl snapshot verify invented
ctl init a b c d -o new --from forged --unconfirmed && ctl check new/cluster.conf
check "a cluster that takes it all the same says so for ever" grep -q UNCONFIRMED out

sed -i "s|^[^ ]*pbftd|$bin/byzantine-pbftd|" command.3
lies "$PWD/bare"
check "an old state is refused" saves 'an old state'
lies "$PWD/invented"
check "so is an invented one" saves 'no quorum has signed\|an old state'
lies endless
check "so is an endless one" saves 'too much\|too slow'
lies stalled
check "so is one that never comes" saves 'too slow'
check "it cannot use up the timeout" retry 120 ctl snapshot save backup --timeout 3.9
stop 3
check "and a replica may be down" saves ''

stop 2
cp backup kept
check "without a quorum the command times out" exits 3 '' pbftctl snapshot save backup --timeout 2
check "and keeps the earlier file" cmp backup kept
done_testing
