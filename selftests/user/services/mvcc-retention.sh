#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The setting Retain decides how long the history is kept, and --retain where it is unset.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

members() { ctl members -c cluster/cluster.conf -k cluster/client.key --timeout 120; }
is_compacted() { ! app get --rev "$1" key >out 2>err && grep -q compacted err; }
overwrite() { app put key old && revision=$(app revision) && app put key new && app put key newer; }
doctor_says() { ctl doctor m0 --time 1; grep -q -e "$1" out; }
restart() { stop "$1" && run "$@" && votes "$1"; }

join_all
members
check "init writes an hour, which members shows" grep -qx 'Retain = 1h' out
check "the daemons get no option" sh -c '! grep -q retain command.0'
check "a wrong value is refused" exits 1 forever pbftctl change -c cluster/cluster.conf set Retain=1y
for time in 90m 1h30m0s 90min; do
	pbftctl init 127.0.0.1:1 127.0.0.1:2 127.0.0.1:3 127.0.0.1:4 -o $time --set Retain=$time >out
	check "$time is 90 minutes" grep -qx 'Retain = \(90min\|5400s\)' $time/cluster.conf
done
overwrite
check "a change shortens it" agree set Retain=1s
check "the history is then compacted" within 120 is_compacted "$revision"

agree set Retain=0
check "0 means forever" grep -qx 'Retain = forever' out
overwrite
for n in 1 2; do restart $n --retain 1s; done
check "doctor says that an option is ignored" within 120 doctor_says 'Retain = forever decides'
check_is "it has discarded nothing" "$(app get --rev "$revision" key)" old

agree set Retain=unset
check "without the setting the options decide" within 120 is_compacted "$revision"
restart 0 --retain 24h
check "doctor then compares them" within 120 doctor_says '--retain 1s, and replica 0 --retain 24h'
ctl invite "$(machine 4)"
check "invite warns of that" grep -q 'no setting Retain' err
ctl join "$(bundle 4)" --userspace --dir m4
check "an invited machine does not vote to discard anything" sh -c '! grep -q retain out'

agree set Retain=30d && ctl snapshot save m0 saved && restore saved
check "a restore keeps the setting" grep -qx 'Retain = 720h' cluster/cluster.conf
done_testing
