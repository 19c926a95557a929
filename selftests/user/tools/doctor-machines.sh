#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl doctor on a cluster from init and join, when machines are copied, lost or added. The test
# follows each remedy, and checks that it cures the fault.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

# copy FROM TO: make machine TO a copy of machine FROM, which is stopped meanwhile
copy()
{
	stop "$1" && cp -a "m$1" "m$2" && sed "s|m$1/|m$2/|g" "command.$1" >"command.$2" &&
		run "$1" && votes "$1"
}

# follow_invite I: invite machine I as doctor has advised, and let it join
follow_invite()
{
	# shellcheck disable=SC2046 # the words of a command
	ctl $(advised 'pbftctl invite' | sed "s/pbftctl//; s/MACHINE/$(machine "$1")/") &&
		join_machine "$1"
}

export LD_PRELOAD="$USER_TEST/build/bin/fake-hosts.so" FAKE_HOSTS="$dir/hosts"
: >hosts
# shellcheck disable=SC2119 # it needs no option
join_all
votes 0 1 2 3 || bail "a replica does not vote"
check "doctor takes the directory of join --dir for the replica" well 0
check "other commands take it too" ctl wait m0 --voting --timeout 120

# With a lease, the daemons submit operations of their own all the time.
app lease grant 600 >/dev/null
for n in 0 1 2 3; do stop $n && run $n && votes $n; done
check "nothing is wrong after a rolling restart" well 0
check "a restart logs no dropped messages" [ "$(cat log.? | grep -c dropping)" = 0 ]

# ---- two daemons with one key

copy 1 8
run 8
check "doctor on a second daemon with the same key says that its port is in use" \
	finds 8 endpoint 'second one with the same key'
check "doctor on a peer reports the second daemon" finds 0 clone 'Replica 1 runs twice'
check "the log of the first names the second" grep -q "second daemon .*process $(cat pid.8) " log.1
stop 8
run 8 --listen 127.0.0.9
check "doctor on a clone at another address reports it" finds 8 clone
check "doctor on a peer reports the clone" finds 0 clone 'Replica 1 runs twice'
stop 8
rm -r m8
check "stopping the copy cures that" cured 0 clone
check "the original votes" votes 1

# ---- a machine whose address is gone

stop 2
run 2 --listen 192.0.2.1
check "doctor reports a daemon that cannot listen" finds 2 endpoint 'Give this machine its address'
stop 2
run 2
check "its address cures that" votes 2

# ---- a standby

ctl invite "standby.test:$port"
check "doctor reports a name that does not resolve" finds 0 name 'standby.test.*/etc/hosts'
echo '127.0.0.5 standby.test' >hosts
check "an entry in the hosts file cures that" cured 0 name
check "doctor reports a standby that was never started" finds 0 standby 'does not answer by TCP'
shows() { ctl cluster "$(db 0)" && grep -q "$1" out; }
check "pbftctl cluster shows that standby as silent" within 120 shows "^ 4  standby.test:$port  *silent  *-\$"
check "the advised change is accepted" follow_change
check "it cures that" cured 0 standby
ctl invite "$(machine 5)"
pbftctl join "$(bundle 5)" --userspace --dir m5 >command.5 && run 5 --service kv
check "doctor reports a standby that runs another service" \
	finds 0 service 'Replica 4 runs the service kv.*delete the file data.mdb'
stop 5
rm "$(db 5)/data.mdb"
run 5
check "the advised steps cure that" cured 0 service
release=$(pbftd --version | cut -d ' ' -f 2)
check "pbftctl cluster shows the version of a standby" within 120 shows "^ 4  $(machine 5)  *standby .* $release\$"
in_json() { ctl cluster "$(db 0)" --json && tr -d ' \n' <out | grep -q "\"standbys\":.*\"version\":\"$release\""; }
check "so does its JSON" within 120 in_json
check "doctor on a standby says that it is one" finds 5 standby 'Replica 4 is a standby'
check "doctor finds nothing wrong with a healthy standby" well 5
chmod 644 m5/r.key
check "doctor on a standby checks its files" finds 5 key-file 'chmod 600'
chmod 600 m5/r.key
agree forget 4
check "doctor reports a former member that still runs" finds 0 former-member
stop 5

# ---- a client whose key was replaced

cp -r app old
ctl genkey new.key &&
	pbftctl change -c cluster/cluster.conf rotate 100 "$(pbftctl pubkey new.key)" >next &&
	ctl sign next -c cluster/cluster.conf -k cluster/admin.key
ctl submit next -c cluster/cluster.conf -k app/client.key --new-key new.key --timeout 120 ||
	bail "$(cat err)"
cp new.key cluster/client.key
old_client() { ! pbft-kv -c old/cluster.conf -k old/client.key -t 2 "$@" >out 2>err; }
blames_key() { old_client get first && grep -q 'answer by TCP.*key was revoked or replaced' err; }
check "a client whose key was replaced suspects that, and no outage" within 120 blames_key
old_client status
check "so does pbft-kv status" grep -q 'key was revoked or replaced' err
cp cluster/cluster.conf cluster/client.key app
check "the present key and cluster file cure that" app put key 1

# ---- a machine that is restored from an image of an earlier epoch

copy 3 9
agree rekey
logs 3 'epoch 2 begins' || bail "there is no new epoch"
stop 3
run 9
check "doctor on the restored machine says that its key is obsolete" \
	finds 9 not-member 'not the key of any member.*invite MACHINE --replace'
check "doctor on a peer advises replacing it" finds 0 '\(setting\|silent\)' 'MACHINE --replace 3'
stop 9
follow_invite 6
check "the advised replacement votes" votes 6
check "no voter is silent then" cured 0 '\(setting\|silent\)'
check "doctor advises forgetting the replaced machine" finds 0 standby 'apply forget 4'
follow_change
check "nothing is wrong after that" well 0

# ---- a replica that forges results, and then contradicts itself

app put key genuine
stop 6
with_fault forge run 6
export PBFT_KEY=app/client.key
check "doctor reports a replica that forges results" \
	finds 0 wrong-results 'Replica 3 .*A replica was broken into.*MACHINE --replace 3'
stop 6
check "taking it down cures that" cured 0 wrong-results
unset PBFT_KEY
evil-replica -c "$(db 6)/members/cluster.conf" -k m6/r.key -s 3 -t views >log.evil 2>&1 &
echo $! >pid.evil
pids="$pids $!"
check "doctor reports a replica that contradicts itself" \
	finds 0 faulty 'Replica 3 .*take it down.*MACHINE --replace 3'
stop evil
follow_invite 7
check "the advised replacement of that replica votes" votes 7
finds 0 standby 'apply forget 4' && follow_change
check "nothing is wrong after that replacement" well 0
done_testing
