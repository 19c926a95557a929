#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The advice works for a full store, a lost workstation, and a new machine of an upgraded service.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

quiet() { "$@" >out 2>err; }
wiki() { pbft-kv -c wiki/cluster.conf -k wiki/client.key -t 120 "$@"; }
start_machines()
{
	for n in 0 1 2 3; do
		pbftctl join "$(bundle $n)" --userspace --dir "m$n" >"command.$n" && run $n "$@"
	done
}

# ---- a role fills the store

init_cluster --set Retain=30d
start_machines --map-size 4M
{ app put /bank 100 && first=$(app revision) && app put /bank 0 && ctl apply allow wiki write /wiki/ &&
	ctl invite wiki --client --role wiki && ctl join cluster/wiki.bundle --dir wiki; } || bail "$(cat err)"
head -c 300000 /dev/urandom >page
for _ in $(seq 40); do wiki put /wiki/page --file page 2>err || break; done
check "a full store refuses writes, and names Retain" grep -q 'full.*pbftctl apply set Retain=TIME' err
check_is "the others' history is there" "$(app get /bank --rev "$first")" 100
check "it accepts that change" ctl apply set Retain=1s
check "and then writes again" within 120 quiet wiki put /wiki/page --file page

# ---- the workstation is lost

mv cluster lost && mkdir cluster && cp lost/admin.key wiki/cluster.conf cluster && cp wiki/client.key app.key
if [ -e /etc/pbft/client.key ]; then
	skip "the message for a missing key" "this machine has a client's key"
else
	check "apply says that any client's key will do" exits 2 "any client's key" pbftctl apply rekey
	check "so does invite" exits 2 "any client's key" pbftctl invite operator --client --role all
fi
check "invite takes an application's key" ctl invite operator --client --role all -k app.key
ctl join cluster/operator.bundle --dir operator && mv operator/client.key cluster
check "the new key revokes the lost one" ctl apply revoke 100
check_is "and reads all data" "$(pbft-kv -c cluster/cluster.conf -k cluster/client.key -t 120 get /bank)" 0

# ---- a machine joins after an upgrade of the service

stop 0 1 2 3
rm -r m? app cluster
if [ ! -x /usr/bin/python3 ]; then
	skip "an upgraded service" "there is no /usr/bin/python3"
	done_testing
fi
mkdir programs
for v in 1 2; do
	sed "1s|.*|#!/usr/bin/python3|; s/b\"counter\"/b\"counter@$v\"/" \
		"$USER_TEST/Documentation/examples/counter.py" >programs/$v.py
done
chmod +x programs/*
init_cluster --service "exec:$dir/programs/1.py"
start_machines --service-time 2min --next-service "exec:$dir/programs/2.py"
logs 0 'switched to version 2' || bail "no upgrade: $(tail -n 1 log.0)"
for _ in $(seq 20); do app call visits >out; done
check "invite asks for the program of the version in use" within 120 \
	exits 2 '--service.*version 2 of counter' pbftctl invite "$(machine 4)" --replace 3
check "a client needs none" ctl invite reader --client
ctl invite "$(machine 4)" --replace 3 --service "exec:$dir/programs/2.py" &&
	pbftctl join "$(bundle 4)" --userspace --dir m4 >command.4 && run 4 --service-time 2min
check "with that option the new machine votes" votes 4
done_testing
