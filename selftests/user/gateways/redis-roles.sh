#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-redis has the role of its key, and refuses other keys with NOPERM.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

skip_without redis-cli

# last COMMAND...: send the commands on one connection, and print the last reply
last() { printf '%s\n' "$@" | redis-cli -s redis.sock | grep . | tail -n 1; }

join_all --service redis
{ agree allow web write web: && ctl invite web --client --role web &&
	ctl join cluster/web.bundle --dir web; } || bail "no client: $(cat err)"
pbft-redis -c web/cluster.conf -k web/client.key -t 120 -l "$dir/redis.sock" 2>log.redis &
pids="$pids $!"
within 60 [ -S redis.sock ] || bail "the gateway does not start: $(cat log.redis)"

no='NOPERM the role web has no'
check_is "the role's keys can be written" "$(last 'set web:a 1')" OK
for command in 'get first' 'mget web:a first' 'watch first' 'hscan first 0'; do
	check_is "$command is refused" "$(last "$command")" "$no read permission for the key \"first\""
done
for command in 'keys *' 'scan 0' dbsize; do
	check_is "$command is refused" "$(last "$command")" "$no read permission for all keys"
done
check_is "flushall is refused" "$(last flushall)" "$no write permission for all keys"
check_is "a transaction is refused" "$(last multi 'incr web:a' 'del first' exec)" \
	"$no write permission for the key \"first\""
check_is "nothing has changed" "$(last 'get web:a') $(app get first)" "1 1"
done_testing
