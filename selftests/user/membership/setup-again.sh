#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Setting up can be repeated: join at every start, a machine at its old endpoint, clients by name.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

members() { ctl members -c cluster/cluster.conf -k cluster/client.key --timeout 120; }
rejoin() { stop "$1" && join_machine "$1" 2>err && votes "$1"; }
has_new_key() { ! cmp -s "m$1/r.key" old.key; }
new_epoch() { cp "m$1/r.key" old.key && agree rekey && within 120 has_new_key "$1"; }

join_all
new_epoch 1 || bail "no new epoch: $(cat err)"
check "join can be repeated in a later epoch" rejoin 1
stop 1 && rm -r "$(db 1)" && members && cp cluster/cluster.conf m1/r.conf && join_machine 1 2>err && votes 1
ok $? "also after the database was lost" err
check "another machine's bundle is refused there" \
	exits 1 'another bundle' pbftctl join "$(bundle 2)" --userspace --dir m1
check "a voter that runs is not replaced at its endpoint" \
	exits 1 'voter 3 runs' pbftctl invite "$(machine 3)" --replace 3

for round in first second; do
	# The second time, the machine keeps its cluster file and key.
	stop 3 && if [ $round = first ]; then rm -r m3; else rm -r m3/r; fi
	[ $round = second ] || check "invite says how to reuse a voter's endpoint" \
		exits 1 'use --replace 3' pbftctl invite "$(machine 3)"
	ctl invite "$(machine 3)" --replace "$(machine 3)" && cp out invited &&
		ctl invite "$(machine 3)" --replace 3 && join_machine 3 && votes 3 &&
		members && grep -q "3  voter  *$(machine 3)\$" out
	ok $? "a machine returns at its own endpoint for the $round time" err
done
check "invite says what it has registered" grep -q 'registered as standby 4' invited
new_epoch 3 || bail "no new epoch: $(cat err)"
check "an invited machine can repeat its join too" rejoin 3
for n in 3 1; do
	stop "$n" && cp "m$n/r.key" kept.key && rm -r "m$n/r" && join_machine "$n" 2>err && cmp kept.key "m$n/r.key" &&
		votes "$n"
	ok $? "machine $n keeps its later key when its whole state is lost" err
done

for name in db1 db2; do ctl invite $name --client && rm cluster/$name.bundle; done
members
id=$(sed -n 's/.* \([0-9]*\) (db2).*/\1/p' out)
check "members shows a client's name" [ -n "$id" ]
check "so does its JSON" \
	sh -c "pbftctl members --json -c cluster/cluster.conf -k cluster/client.key | grep -q '\"$id\": *\"db2\"'"
top_names() { app put a b && ctl top m0 --once --interval 0.2 && grep -q ' first$' out; }
agree name 100 first
check "and top" within 120 top_names
check "trace looks a name up" exits 1 'no client' pbftctl trace ./m0 --client 9db
ctl members -c app/cluster.conf -k app/client.key
check "--id takes a name" app --id first put a b
check "and refuses an unknown one" exits 2 'no client' app --id 1-2 put a b
ctl invite db1 --client
check "inviting a name again warns that the old key stays valid" grep -q 'stays valid' err
check "a name of two clients is refused" exits 1 'both have' pbftctl change -c cluster/cluster.conf revoke db1
check "so is a number as a name" exits 1 'not the name' pbftctl change -c cluster/cluster.conf name 100 7
check "so is an unknown one" exits 1 'no client' pbftctl change -c cluster/cluster.conf revoke db9
pbftctl change -c cluster/cluster.conf assign db2 app >next && ctl sign next -c cluster/cluster.conf
check "sign shows the name" grep -q "client $id (db2) has the role app" out
agree assign db2 app && ctl doctor m0 --time 1
check "doctor reports a role without a rule" grep -q 'role without a rule' out
cp cluster/cluster.conf stale.conf
agree revoke db2 && ! grep -q db2 out
ok $? "a client is revoked by its name" err

pbftctl change -c stale.conf name 100 operator >next && ctl sign next -c stale.conf -k cluster/admin.key
check "a change from a stale file is refused with a remedy" \
	exits 1 'pbftctl members' pbftctl submit next -c app/cluster.conf -k app/client.key
ctl members -c stale.conf -k app/client.key && pbftctl change -c stale.conf name 100 operator >next &&
	ctl sign next -c stale.conf -k cluster/admin.key && ctl submit next -c stale.conf -k app/client.key
ok $? "that remedy works" err
done_testing
