#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A container's procedures work the second time, and habits from etcd get a remedy.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# enter I [BUNDLE]
enter()
{
	: >"log.$1"
	pbftctl join "${2:-$(bundle "$1")}" --dir "m$1" --run -- --journal-size 16M >"log.$1" 2>&1 &
	echo $! >"pid.$1"
	pids="$pids $!"
}
empty_pod() { { gone "$(cat "pid.$1")" || stop "$1"; } && rm -r "m$1" && enter "$1"; }
replace() { within 120 ctl invite "$(machine 2)" --replace "$(machine 2)" && empty_pod 2 && votes 2; }
invite_with() { PBFT_CLUSTER=$1 pbftctl invite "$2" --client >out; }

join_all --set Retain=unset
stop 3
mkdir missing
enter 3 missing
check "a volume that has joined starts without its bundle" votes 3
check "an empty one names the Secret" exits 1 Secret pbftctl join missing --dir empty --run

cp -r cluster first
empty_pod 3
check "an old bundle rejoins a running cluster" votes 3

stop 2
check "a lost volume is replaced" replace
empty_pod 2
logs 2 'not the key of any member'
check "and again, while its pod runs with the last bundle" replace

mv cluster rescued
ctl init a b c d
check "invite follows PBFT_CLUSTER" invite_with rescued/cluster.conf one
check "or refuses another cluster" exits 2 'another cluster' invite_with app/cluster.conf two

pbftctl change -c rescued/cluster.conf set Retain=1h >next
check "an unsigned change" exits 1 'pbftctl sign' pbftctl submit next -c rescued/cluster.conf -k rescued/client.key
check "a client's key signs" exits 1 admin.key pbftctl sign next -c rescued/cluster.conf -k rescued/client.key
check "machines with commas" exits 2 blanks pbftctl init a,b,c,d -o commas
check "etcd's options" exits 2 map-size pbft-etcd --quota-backend-bytes=1
check "etcd's data directory" exits 1 member/snap/db pbftctl snapshot verify missing
gzip next
check "a compressed snapshot" exits 1 gunzip pbftctl snapshot verify next.gz

stop 0 1 2 3
from=first
for n in 0 1 2 3; do empty_pod $n; done
check "old bundles on four empty volumes say what to do" logs 0 'empty volume.*restore a backup'
for n in 1 2 3; do logs $n 'empty volume'; done
check "and they do not begin the cluster again" exits 3 . \
	pbft-kv -c first/cluster.conf -k first/client.key -t 2 get first
done_testing
