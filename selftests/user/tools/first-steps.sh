#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster is made, stores a value, and keeps it when its primary is killed.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

new_cluster
for i in 3 2 1 0; do start $i --genesis; done
check "a value is stored" kv 100 put colour red
kill -9 "$pid"
check "the value can be read after the primary is killed" [ "$(kv 100 get colour)" = red ]
check "a new value can be stored after the primary is killed" kv 101 put colour blue
done_testing
