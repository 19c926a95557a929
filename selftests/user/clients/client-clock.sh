#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A client whose clock was once far ahead must be served when the clock is right again, also after
# all replicas have restarted. A client whose clock went back must be served too.
# shellcheck disable=SC2317 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

[ -f "$wrong_clock" ] || bail "$wrong_clock is not built"

# in_years YEARS VALUE: put the value as a client whose clock is YEARS years ahead
in_years()
{
	CLOCK_AHEAD=$(($1 * 365 * 86400)) LD_PRELOAD=$wrong_clock \
		"$bin/pbft-kv" -c cluster.conf -i 101 -k keys/client-101.key -t 30 put colour "$2"
}

start_with_journals()
{
	for i in 0 1 2 3; do start $i --journal "journal.$i" --journal-size 16M "$@"; done
	kv 100 put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
}

restart()
{
	stop_all
	start_with_journals
}

new_cluster
start_with_journals --genesis
check "a client whose clock is ten years ahead stores a value" in_years 10 red
check "the client stores a value after its clock is corrected" kv 101 put colour blue
check "the client stores a second value with the corrected clock" kv 101 put colour green
restart
check "the client with the corrected clock is served after all replicas restart" \
	kv 101 put colour white
check "a client whose clock went back 50 years stores a value" in_years -50 black
[ "$(kv 101 get colour)" = black ]
ok $? "get returns the value that was stored last"
printf 'a\t1\nb\t2\nc\t3\n' >table
restart
kv 101 -q load table >out && [ "$(kv 101 dump | head -n 3)" = "$(cat table)" ]
ok $? "the client loads several records at once after another restart"
done_testing
