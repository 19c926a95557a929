#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Lost volumes and a return to a cold copy leave a way out, and no advice erases the cluster's data.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

wipe() { stop "$1" && rm -r "m$1"; }
members() { ctl members -c cluster/cluster.conf -k cluster/client.key --timeout 120; }
refused() { ! agree "$@" && grep -q 'too high.*sign the change again' err; }
has_current_bundle() { rm -rf new && ctl join cluster/clients.bundle --dir new && cmp new/cluster.conf cluster/cluster.conf; }
copy_all() { stop 0 1 2 3 && rm -rf copy && mkdir copy && cp -a m? copy && for m in 0 1 2 3; do run $m; done; }
go_back() { stop 0 1 2 3 && rm -r m? && cp -a copy/m? . && for m in 0 1 2 3; do run $m; done; }
erases_nothing() { ! grep -i -e 'remove ' -e 'delete ' -e ' away' found; }

# empty_volume I [OPTION...]: the machine starts without a record of its join
empty_volume()
{
	pbftctl join "$(bundle "$1")" --userspace --dir "m$1" >"command.$1" &&
		rm "$(db "$1")/members/joining" && run "$@"
}

# ---- no voter has a record of the first start any more

join_all
for n in 0 1 2; do
	{ wipe $n && empty_volume $n && votes $n; } || bail "machine $n does not recover"
done
wipe 3
stop 1 2
join_machine 3
check "one voter that runs does not end the first start" finds 3 first-start 'replicas 1 and 2 to join'
run 1
check "more than f do" logs 3 'joined before'
run 2
check "the machine recovers" votes 3
for n in 0 1; do
	wipe $n
	join_machine $n
	check "so does machine $n, beside voters whose lists have stayed incomplete" votes $n
done

# ---- all machines go back to a copy from before a change

copy_all
agree name 100 lost || bail "the change fails: $(cat err)"
go_back
check "a change that follows a lost one is refused, with the remedy" refused name 100 second
check "the operator is warned of the loss" grep -q 'make the lost changes again' err
check "the lost change remains readable" grep -q lost cluster/cluster.conf.lost
check "clients.bundle has gone back too" has_current_bundle
check "the change is accepted when it is written again" agree name 100 second
go_back
members
check "after pbftctl members the first attempt is accepted" agree name 100 third
go_back
cp cluster/cluster.conf elsewhere.conf
check "invite needs no such preparation" ctl invite fourth --client
check "it updates clients.bundle" has_current_bundle
ctl members -c elsewhere.conf -k cluster/client.key --timeout 120
check "a file with another change of the same number is updated" cmp elsewhere.conf cluster/cluster.conf
check "with a warning" grep -q 'make the lost changes again' err
check "both have the new client" grep -q fourth elsewhere.conf
sed -i 's/^Timeout = .*/Timeout = 77s/; $a # mine' elsewhere.conf && cp elsewhere.conf mine.conf
ctl members -c elsewhere.conf -k cluster/client.key --timeout 120
check "a file with the user's own edits is left alone" cmp elsewhere.conf mine.conf
cp cluster/client.key first.key
{ ctl genkey next.key && pbftctl change -c cluster/cluster.conf rotate 100 "$(pbftctl pubkey next.key)" >next &&
	ctl sign next -c cluster/cluster.conf -k cluster/admin.key &&
	ctl submit next -c cluster/cluster.conf -k cluster/client.key --new-key next.key --timeout 120; } ||
	bail "the key is not rotated: $(cat err)"
check "a rotation keeps the old key" cmp first.key cluster/client.key.old
go_back
cp cluster/client.key.old cluster/client.key
cp "$(db 0)/members/cluster.conf" cluster
check "which works again after a return to the copy" members
agree rekey || bail "there is no new epoch: $(cat err)"
go_back
cp "$(db 0)/members/cluster.conf" cluster
members
check "after a lost epoch, clients.bundle follows the cluster file of a replica" has_current_bundle

# ---- only machine 3 has the data

stop 0 1 2 3
rm -r m0 m1 m2
for n in 0 1 2; do empty_volume $n --service kv; done
check "doctor says where the data may be" finds 0 genesis 'data may be on replica 3'
check "it advises to erase nothing" erases_nothing
run 3
check "doctor reports that this replica has another service" finds 0 service 'Replica 3 runs'
check "it does not advise to erase it" erases_nothing
done_testing
