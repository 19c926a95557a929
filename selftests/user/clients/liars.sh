#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Clients name a replica that lies in only one way, and no correct one, while others keep writing.
# shellcheck disable=SC2317 # functions are called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="${bin%/*}/lib" PYTHONDONTWRITEBYTECODE=1
liars=$USER_TEST/selftests/user/clients/liars.py

# client ID WORK GOAL: see liars.py
client() { python3 "$liars" cluster.conf "keys/client-$1.key" "$2" "$3"; }

# run I [OPTION...]: start replica I
run()
{
	i=$1
	shift
	start "$i" --service mvcc --journal "journal.$i" --journal-size 64M "$@"
}

# lie VARIABLE=VALUE...: restart replica 3 as byzantine-pbftd, with this environment
lie()
{
	kill "$liar"
	within 60 gone "$liar" || bail "replica 3 does not end"
	unset BYZANTINE FORGE LIE_ABOUT LIE_TO
	# shellcheck disable=SC2163 # the arguments are assignments
	export "$@"
	pbftd=byzantine-pbftd run 3
	liar=$pid
	"$bin/pbftctl" wait db.3 --active --voting --timeout 120 || bail "replica 3 does not vote"
}

new_cluster Window=64 CheckpointInterval=16 BatchBytes=65536
for i in 0 1 2 3; do run $i --genesis; done
liar=$pid
all_ready
python3 "$liars" cluster.conf keys/client-103.key write forever &
pids="$pids $!"

check "beside a writer, no replica is named in 2000 replies to all kinds of operation" \
	client 100 everything trusts

lie BYZANTINE=text FORGE=secret:SECRET
check "a replica that forges one key is named by the client that reads it" client 100 get names
check "a client that reads other keys does not name it" client 101 other trusts
warns() { kv 100 get account >out 2>err && grep -q '^pbft-kv: warning: replica 3 (127.0.0.1) contradicted' err; }
check "pbft-kv names it" within 120 warns
[ "$(cat out)" = secret ] && ! grep -qi 'secret\|account' err
ok $? "pbft-kv prints the right value, and its warning has no key or value" err

lie BYZANTINE=forge LIE_TO=101
check "a replica that lies to one client is named by that client" client 101 get names
check "the other clients do not name it" client 100 get trusts

# These are the opcodes of MVCC_OP_PAGE, MVCC_OP_VALUES, MVCC_OP_WATCH and MVCC_OP_EVENTS.
lie BYZANTINE=forge LIE_ABOUT=19
check "a replica that forges only the later pages of lists is named" client 100 pages names
lie BYZANTINE=forge LIE_ABOUT=22
check "a replica that forges only large values is named" client 100 values names
lie BYZANTINE=forge LIE_ABOUT=23
check "a replica that moves the start of a watch is named" client 100 resume names
for how in forge drop skip eager compacted; do
	lie BYZANTINE=$how LIE_ABOUT=21
	check "a replica that answers only watches wrongly is named: $how" client 100 resume names
done
done_testing
