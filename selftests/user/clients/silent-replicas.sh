#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Clients must name the replicas that do not answer, and exit at their timeout. Also tests
# clients whose standard descriptors are closed.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

bench()
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 101 --warmup 0 -n 1 "$@"
}

new_cluster
start_all

# Run a command with all standard descriptors closed. It must not reuse them for its sockets.
without_files()
{
	"$@" <&- >&- 2>&-
}
without_files kv 100 put colour red && [ "$(kv 100 get colour)" = red ]
ok $? "pbft-kv stores a value with closed standard descriptors"
without_input()
{
	"$@" <&-
}
exits 2 'Bad file' without_input kv 100 load -
ok $? "pbft-kv load fails on a closed standard input and does not read its socket"
without_files bench --json json
got=$?
[ $got = 4 ] && grep -q '"errors": *0' json
ok $? "pbft-bench with closed standard descriptors fails but writes its JSON file"
without_files "$bin/pbftctl" genkey new.key && "$bin/pbftctl" pubkey new.key >out
ok $? "pbftctl creates a key with closed standard descriptors"

# Wait until all four replicas have executed the writes, because a reply needs only three.
caught_up
# shellcheck disable=SC2086 # several ids
set -- $pids
kill "$3" "$4"
for pid in "$3" "$4"; do within 60 gone "$pid" || bail "a replica does not end"; done
closed_output()
{
	"$@" >&-
}
exits 1 'cannot be written: Bad file' closed_output "$bin/pbftd" --dump-records --db db.3
ok $? "pbftd --dump-records fails on a closed standard output"

silent='no answer in time: no messages from replicas 2 and 3; 3 of 4 are needed'
# Retry, because on a busy machine the others may not answer within a second.
retry 60 exits 3 "$silent" kv 100 -t 1 put colour blue
ok $? "two replicas are silent: pbft-kv names them"
printf 'a\t1\n' >table
retry 60 exits 3 "operation 1 of 1: $silent" kv 100 -t 1 -q load table
ok $? "two replicas are silent: pbft-kv load names them"
retry 60 exits 3 "client 101: $silent" bench -t 1 >out
ok $? "two replicas are silent: pbft-bench names them"
done_testing
