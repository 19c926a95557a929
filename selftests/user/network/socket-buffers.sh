#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Long-running programs say once that the system has capped their socket buffers, and short-lived
# ones say nothing.
# shellcheck source=selftests/user/lib.sh disable=SC2119 # the defaults are wanted
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

export LD_PRELOAD="$USER_TEST/build/bin/lacking-host.so" SOCKET_BUFFER_MAX=100000
[ -f "$LD_PRELOAD" ] || bail "$LD_PRELOAD is not built"
warning='only 100000 bytes.*net.core.rmem_max=4194304 net.core.wmem_max=4194304'

join_all
check "a replica names the limits" logs 0 "$warning"
app put key 1 2>err && [ ! -s err ]
ok $? "pbft-kv prints no warning"

pbft-redis -c app/cluster.conf -k app/client.key -l ./socket >log.gateway 2>&1 &
pids="$pids $!"
check "a gateway names the limits" logs gateway "$warning"

agree set Timeout=5s || bail "the change fails: $(cat err)"
{ logs 0 'epoch 2' && app put key 2 && votes 0; } || bail "the next epoch does not begin"
check "a replica does not repeat the warning in the next epoch" [ "$(grep -c "$warning" log.0)" = 1 ]
done_testing
