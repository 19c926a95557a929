#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Two gateways give the results of a real redis-server, to clients that take turns and to concurrent
# ones. SEED=N repeats the commands of a run, and ROUNDS=N sets its length.
# shellcheck source=selftests/user/lib.sh disable=SC2119
. "${0%/*}/../lib.sh"

exact() { python3 -B "$USER_TEST/selftests/redis/exact.py" "$1" gateway.0 gateway.1; }
compare()
{
	python3 -B "$USER_TEST/selftests/redis/differential.py" "$1" server gateway.0 gateway.1
}

skip_without python3
new_cluster Window=64 CheckpointInterval=32
start_all --service redis
for i in 0 1; do
	"$bin/pbft-redis" -c cluster.conf -k "keys/client-10$i.key" -l "./gateway.$i" -t 120 \
		2>"gateway.$i.log" &
	pids="$pids $!"
	within 60 grep -qs 'listening on' "gateway.$i.log" ||
		bail "pbft-redis does not listen: $(cat "gateway.$i.log")"
done

exact cursors
ok $? "a gateway refuses the SCAN cursor of another"
exact keys
ok $? "KEYS shows one moment, while keys are renamed all the time"
exact flushall
ok $? "FLUSHALL deletes nothing that is written after its first effect"
exact select
ok $? "a command for another database does not act on database 0"
exact failed_watch
ok $? "a WATCH that fails aborts its transaction"
exact expiry
ok $? "a key ends on time"
exact scan_expiring
ok $? "a key with an expiry time does not end the page of a SCAN"

if command -v redis-server >/dev/null; then
	redis-server --port 0 --unixsocket server --save '' >server.log 2>&1 &
	pids="$pids $!"
	within 60 test -S server || bail "redis-server does not listen: $(cat server.log)"
	compare sequential
	ok $? "random commands with repeated arguments have the replies of Redis"
	compare concurrent
	ok $? "the replies to concurrent clients are linearizable"
else
	skip "the comparison with Redis" "there is no redis-server: package redis-server"
fi
done_testing
