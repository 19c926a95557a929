#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A Redis cluster removes dead data under load and when it is idle, and INFO shows that.
# shellcheck disable=SC2317,SC2154 # called by name; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

cli() { redis-cli -s socket "$@"; }
info() { cli info | tr -d '\r' | sed -n "s/^$1://p"; }
info_is() { [ "$(info "$1")" = "$2" ]; }

# pipe COUNT FORMAT: send so many commands, and fail if any of them does
pipe() { seq -f "$2" "$1" | sed 's/$/\r/' | cli --pipe >piped 2>&1; }

# Ask a daemon, because a command through the gateway would remove dead data itself.
stored() { grep -o '"state_bytes": *[0-9]*' status.0 | tr -dc 0-9; }
stores_less() { [ "$(stored)" -lt "$1" ]; }
stores_more() { [ "$(stored)" -gt "$1" ]; }

skip_without redis-cli
init_cluster --service redis
for i in 0 1 2 3; do
	pbftctl join "$(bundle $i)" --userspace --dir m$i >command.$i || bail "machine $i cannot join"
	run $i --map-size 4M --status status.$i
done
within 120 has_version "$top_version" || bail "the cluster does not start: $(cat out err)"
pbft-redis -c app/cluster.conf -k app/client.key -l ./socket 2>log.gateway &
pids="$pids $!"
logs gateway listening || bail "pbft-redis does not start: $(cat log.gateway)"

check "INFO has the store's limit" within 120 info_is maxmemory 4194304
cli mset a 1 b 2 >out
cli expire a 1000 >out
check "it counts the keys" info_is db0 keys=2,expires=1,avg_ttl=0
check "and their bytes" [ "$(info used_memory)" -gt 0 ]

check "pipelines write three times the store's size in keys that expire" \
	pipe 60000 "SET page%g $(printf %060d 0) PX 1"
check "a list is written" pipe 20000 'RPUSH list %g'
within 120 stores_more 500000 || bail "the daemon does not report the store's size: $(cat out err)"
cli pexpire list 100 >out
check "an idle cluster removes it once it has expired" within 120 stores_less 100000
check "and every other dead record" within 120 info_is db0 keys=2,expires=1,avg_ttl=0
done_testing
