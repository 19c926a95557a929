#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster that release 0.1.0c has set up is upgraded as upgrade.rst says. old-releases.rst lists
# what the release's clients can do afterwards.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

released() { "$old/pbft-kv" -c "$as/cluster.conf" -k "$as/client.key" -t 120 "$@"; }
gateway() { curl -s --noproxy '*' --unix-socket socket "http://a/v3/kv/$1" -d "$2" | grep -q "$3"; }
suggests() { ctl doctor "$(db 0)" --time 1; grep -q -e '--retain 1h' out; }
compacted() { ! app get --rev 2 first >out 2>err && grep -q compacted err; }
long=long/$(printf %0600d 0) as=app

skip_without curl
build_release 0.1.0c pbftctl pbft-kv pbft-etcd || skip_all "this tree has no history"
PATH=$old:$PATH
join_all
pbft-etcd -c app/cluster.conf -k app/client.key -l ./socket 2>log.gateway &
pids="$pids $!"
pbft-kv -c app/cluster.conf -k app/client.key -t 120 watch step --rev 1 --count 4 >events &
pids="$pids $!"
PATH=$bin:$PATH
sed -i 's/^[^ ]*pbftd/pbftd/' command.?
for n in 0 1 2 3; do
	[ $n -lt 3 ] || check "a long key is refused while a voter is old" exits 2 500 app put "$long" 1
	stop $n && run $n && votes $n && released put step $n
	ok $? "a released client writes after the upgrade of machine $n"
done
logs 0 'the cluster version is now' || bail "the cluster does not reach version 3"
within 120 grep -q 'step.3' events
check_is "its watch has seen each write" "$(cut -f 4 events | xargs)" "0 1 2 3"

seq -f 'many/%g	1' 17000 | released load - >out
check "a released gateway deletes 17000 keys" \
	gateway deleterange '{"key":"bWFueS8=","range_end":"bWFueTA="}' '"deleted":"17000"'
check "a new client writes a long key" app put "$long" 1
check "a released one cannot" exits 2 'too long' released put "$long" 2
check "its range fails at that key" exits 3 . released range long/ --prefix
check "its watch fails at that key" exits 3 . released watch long/ --prefix --rev 1
check "its truncated prefix deletes nothing" exits 2 'too long' released del --prefix "${long}x"

{ agree allow tenant write own/ && ctl invite own --client --role tenant &&
	ctl join cluster/own.bundle --dir own; } || bail "there is no role: $(cat err)"
as=own
check "a released client with a role writes its keys" released put own/a 1
check_is "it watches them" "$(released watch own/ --prefix --rev 1 --count 1 | cut -f 3)" own/a
check "it cannot get another key" exits 3 refused released get first
check "it cannot read another range" exits 2 'unknown error' released range a z
"$old/pbftctl" members -c app/cluster.conf -k app/client.key --timeout 120 >out && ! grep -q tenant out
ok $? "the released pbftctl shows the members, but no role"

check "doctor suggests --retain" within 120 suggests
check_is "the history is kept without it" "$(app get --rev 2 first)" 1
for n in 0 1; do stop $n && run $n --retain 1s && votes $n; done
check "it is compacted once f + 1 daemons have the option" within 120 compacted
done_testing
