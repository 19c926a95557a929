#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The space of deleted and purged values returns to the file system without a command.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

allocated() { du -k "$(db "$1")/data.mdb" | cut -f 1; }
has_shrunk() { app put trickle 1 && [ "$(allocated "$1")" -le $((full / 2)) ]; }

put_all()
{
	pbft-bench -c app/cluster.conf -k app/client.key -w put --mvcc --sequential --key-space 1000 \
		--warmup 0 -n 1000 -d 8 --value-size "$1" >bench 2>&1 || bail "no answer"
}

join_all --set Retain=1s
put_all 20000
full=$(allocated 1)
check_is "nothing is returned while the state grows" "$(grep -c 'free pages were returned' log.1)" 0
mkfifo pipe
pbftctl snapshot save "$(db 3)" - --timeout 120 >pipe 2>saving &
pids="$pids $!"
exec 4<pipe
[ "$(head -c 100000 <&4 | wc -c)" = 100000 ] || bail "no backup: $(cat saving)"
put_all 10
for n in 0 1 2; do
	check "machine $n returns half of its space, beside other writes" within 240 has_shrunk $n
done
check "a slow backup keeps the space on machine 3" [ "$(allocated 3)" -gt $((full / 2)) ]
cat <&4 >/dev/null
check "it returns after the backup" within 240 has_shrunk 3
check "the state is intact" ctl snapshot save "$(db 1)" backup --timeout 120
done_testing
