#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl doctor and cluster on a machine that has only a client's files.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

unset PBFT_CLUSTER PBFT_KEY
[ ! -e /etc/pbft ] || skip_all "this machine has a cluster of its own"

# is STATUS CONDITION ARGUMENT...: succeed if pbftctl exits with STATUS, and the Python expression
# CONDITION is true of its JSON output
is()
{
	status=$1 condition=$2
	shift 2
	ctl "$@" --json
	[ $? = "$status" ] && python3 -c "import json, sys
j = json.load(open('out'))
found = [(f['code'], f.get('replica')) for f in j.get('findings', []) if f['severity'] != 'note']
unchecked = [u['code'] for u in j['unchecked']]
states = [r['state'] for r in j.get('replicas', []) + j.get('standbys', [])]
sys.exit(not ($condition))"
}

# shows NAME STATUS CONDITION COMMAND [ARGUMENT...]: a test that waits until that is so
shows()
{
	name=$1
	shift
	[ "$3" != doctor ] || set -- "$@" --time 1
	within 120 is "$@"
	ok $? "$name" out
}

only_liar="found == [('wrong-results', 2)] and j['works'] and j['spare'] == 0"

check "without any files, doctor names the options" exits 1 '-c FILE' pbftctl doctor
init_cluster
join_machine 0
check "NAME and -c exclude each other" exits 2 exclude pbftctl cluster ./m0 -c app/cluster.conf
check "an administrator's key is refused" exits 1 'needs a client.key' pbftctl doctor -k cluster/admin.key
shows "before the cluster has begun, doctor says that daemons run" 5 \
	"found == [('no-answer', None)] and 'has not begun' in j['findings'][0]['advice']" doctor
for n in 1 2 3; do join_machine $n; done
app put first 1 || bail "the cluster does not answer"
shows "doctor finds the directory of init, and says what it cannot see" 0 \
	"not found and unchecked == ['daemons', 'loss'] and j['spare'] == 1" doctor
shows "so does cluster" 0 "states == ['voting'] * 4 and unchecked == ['results']" cluster
ctl cluster && grep -q '^Not checked: ' out && tail -n 1 out | grep -q 'tolerates 1 more failure'
ok $? "its table ends with the verdict" out

# ---- an application's files, which the changes leave out of date

{ agree allow tenant read /a/ allow tenant write /b/ && ctl invite tenant --client --role tenant &&
	ctl join cluster/tenant.bundle --dir tenant && ctl invite "$(machine 4)"; } || bail "$(cat err)"
shows "cluster shows a dead standby that the client's file lacks" 0 \
	"states == ['voting'] * 4 + ['silent']" cluster -c tenant/cluster.conf
shows "doctor warns of it" 4 "found == [('standby', 4)]" doctor -c tenant/cluster.conf
join_machine 4
shows "cluster shows that it has joined" 0 "states[4:] == ['standby'] and j['standbys'][0]['version']" \
	cluster -c tenant/cluster.conf
{ app put /b/key genuine && agree rekey && votes 0 1 2 3; } || bail "$(cat err)"
shows "doctor follows to a new epoch, and names the limit of a role" 0 \
	"not found and 'role tenant' in j['unchecked'][0]['what']" doctor -c tenant/cluster.conf

# ---- faulty replicas

stop 2
sed -i 's/^[^ ]*pbftd /env BYZANTINE=forge byzantine-pbftd /' command.2
run 2
shows "doctor names a replica that forges results, and counts it as a failure" 4 \
	"$only_liar and '$(machine 2)' in j['findings'][0]['advice']" doctor
shows "a key with a role finds it too" 4 "$only_liar" doctor -c tenant/cluster.conf
agree revoke tenant
shows "a revoked key gets no answer" 5 "unchecked == ['cluster']" cluster -c tenant/cluster.conf
stop 2
check "cluster never counts a dead replica" is 0 "states[2] == 'silent' and j['spare'] == 0" cluster
shows "doctor names it" 4 "found == [('silent', 2)]" doctor
stop 0
shows "doctor says that two of four are no quorum" 5 \
	"('quorum', None) in found and 'standby' in unchecked" doctor
stop_all

# ---- without administrators, the daemons do not say which service they run

for service in kv mvcc; do
	rm -rf db.* keys
	new_cluster
	for n in 0 1 3; do start $n --genesis --service $service; done
	BYZANTINE=forge pbftd=byzantine-pbftd start 2 --genesis --service $service
	kv 100 put key genuine 2>err || bail "the cluster does not answer"
	shows "doctor finds the liar with a fixed cluster file and $service" 4 "$only_liar" \
		doctor -c cluster.conf -k keys/client-100.key
	stop_all
done

rm -rf db.* keys
new_cluster
start_all --service kv
sed "s/:$((port + 3))\$/:$((port + 4))/" cluster.conf >astray.conf
shows "doctor tells a replica that only this machine cannot reach from a dead one" 4 \
	"found == [('no-answer', 3)]" doctor -c astray.conf -k keys/client-100.key
shows "so does cluster" 0 "states[3] == 'heard' and 'heard' in unchecked" \
	cluster -c astray.conf -k keys/client-100.key
stop_all

# To this service every operation is a write.
rm -rf db.* keys
new_cluster
for n in 0 1 2 3; do start $n --genesis --service "exec:$USER_TEST/Documentation/examples/counter.py"; done
shows "for another service doctor asks for --operation" 0 "'--operation' in j['unchecked'][0]['what']" \
	doctor -c cluster.conf -k keys/client-100.key
stop_all
pbftd --dump-records --db db.0 --service "exec:$USER_TEST/Documentation/examples/counter.py" >out ||
	bail "the database cannot be read"
check "it has not changed that service's state" [ ! -s out ]
done_testing
