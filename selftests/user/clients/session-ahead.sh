#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A program whose clock is ahead has reached only one replica. The next program with its key needs
# that replica's replies, because another replica forges its own.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"

accepted() { "$bin/pbftctl" show ./db.2 --json | sed -n 's/.*"hellos": *\([0-9]*\).*/\1/p'; }

new_cluster
for i in 0 1 2; do start $i --genesis; done
BYZANTINE=forge pbftd=byzantine-pbftd start 3 --genesis
kv 100 put first 1 || bail "the cluster does not answer"

sed "/:$((port + 2))\$/!s/127\.0\.0\.1:/127.0.0.9:/" cluster.conf >one.conf
put_ahead()
(
	export CLOCK_AHEAD=3600 LD_PRELOAD="$USER_TEST/build/bin/wrong-clock.so"
	client_conf=one.conf seconds=3 exits 3 'no messages from replicas 0, 1 and 3' kv 100 put lost 1
)
check "a program with a wrong clock reaches only replica 2" retry 120 put_ahead
before=$(accepted)
check "the next program is answered" kv 100 put second 1
check "replica 2 has accepted its HELLO" [ "$(accepted)" -gt "$before" ]
done_testing
