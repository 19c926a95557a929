#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl doctor finds mistakes that only the daemons can see, and forged results.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

skip_without /usr/bin/python3

doctor() { ctl doctor ./db.0 --time 1 "$@" >found 2>&1; }
has() { text=$1; shift; doctor "$@"; grep -q -e "$text" found; }
# finds TEXT [OPTION...]: repeat pbftctl doctor until it reports TEXT
finds() { within 120 has "$@" || { sed 's/^/# /' found; return 1; }; }
lacks() { ! grep -q -e "$1" found; }

# faulty MACHINE FAULT [OPTION...]: start the machine's daemon with one of the faults that
# faulty-daemon.c can inject
faulty()
{
	m=$1
	export LD_PRELOAD="$USER_TEST/build/bin/faulty-daemon.so" FAULT="$2"
	shift 2
	boot "$m" "$@"
	unset LD_PRELOAD
}

anew()
{
	stop_all
	rm -rf db.* journal.* conf.* keys
	new_cluster
}

# ---- edited or missing files, packet loss, and forged results
anew
for m in 0 1 2 3; do boot $m --genesis; done
kv 100 put key genuine || bail "the cluster does not answer"
check "doctor with a client key finds nothing wrong in a healthy cluster" \
	finds '^Nothing is wrong\.$' -k keys/client-100.key
check "doctor without a client key reports that it has not checked results" \
	finds '^Not checked: the results'

cp conf.1 saved
echo 'Window 32' >>conf.1
sed -i 's/^Window *=.*/Window = 32/' conf.2
chmod 644 keys/replica-3.key
check "doctor reports a cluster file that no longer parses" \
	finds 'Replica 1 has a cluster file that is missing'
check "doctor reports a cluster file that was edited but not applied" \
	finds 'Replica 2 has a cluster file that was edited'
check "doctor reports a key file whose mode would fail the next start" \
	finds 'Replica 3 has a key file that others'
cp saved conf.1 && cp saved conf.2 && chmod 600 keys/replica-3.key
mv journal.2 journal.moved
check "doctor reports a journal that was moved away" \
	finds 'Replica 2 has lost its database or journal'
mv journal.moved journal.2

halt TERM 3
faulty 3 "lose:$((port + 1))"
check "doctor reports packet loss in one direction" finds 'from replica 3 to replica 1 are lost'
check "doctor reports no packet loss in any other direction" [ "$(grep -c 'are lost' found)" = 1 ]

halt TERM 3
faulty 3 forge
check "doctor reports a replica that forges results" \
	finds 'Replica 3 returns wrong results' -k keys/client-100.key
check "doctor accuses no correct replica of forging results" lacks 'Replica [012] returns'
check "a client gets the correct value although a replica forges results" \
	[ "$(kv 100 get key)" = genuine ]

# ---- standbys that are absent or misconfigured, and blocked TCP connections
anew
found
for m in 0 1 2 3; do boot $m --genesis; done
members >/dev/null || bail "the members are not in the log"
# shellcheck disable=SC2046 # the arguments of a step
change $(new_machine 4) || bail "there is no standby"
check "doctor reports a standby that was never started" \
	finds 'standby, replica 4 at .* does not answer'
boot 4 --service redis
check "doctor reports a standby that runs another service" finds 'Replica 4 runs the service redis'
signed replace replace 3 4 && submit_pending replace
check "doctor reports a change that waits for a standby with another service" \
	finds 'waited .* for replica 4: the voters run the service kv'
change drop && change forget 4
check "doctor reports a former member that still runs" finds 'no longer a member still runs'
halt TERM 4 2
faulty 2 no-tcp
check "doctor reports a firewall that drops TCP" \
	finds 'No TCP connection from replica 2 reaches replica 1'

# ---- service programs that differ between replicas
anew
mkdir svc
cp "$USER_TEST/Documentation/examples/counter.py" svc/old.py
sed 's/ + 1)$/ + 10)/' svc/old.py >svc/new.py
run() { m=$1 file=$2; shift 2; boot "$m" --service "exec:/usr/bin/python3 $dir/svc/$file.py" "$@"; }
for m in 0 1 2; do run $m old --genesis; done
run 3 new --genesis
check "doctor reports a differing service program before any operation" \
	finds 'program of the service counter differs.* replica 3'
kv 100 call name >/dev/null
check "doctor reports the replica whose state has diverged" finds 'The state of replica 3 differs'
logs 3 "keys that differ" && doctor
check "doctor does not report the repair of a diverged state as an intrusion" lacks 'broken into'
echo '# edited' >>svc/new.py
check "doctor reports a service program that was replaced on disk" \
	finds 'Replica 3 runs a service whose program was changed'
sed -i '$d' svc/new.py
put_back() { doctor; [ $? != 1 ] && lacks 'program was changed'; }
check "putting the program back cures that" within 120 put_back
halt TERM 2
run 2 new
for m in 2 3; do ctl wait ./db.$m --active --voting --synced --timeout 120 >/dev/null; done
seconds=2 kv 100 call name >/dev/null 2>&1
check "doctor reports two differing states, neither of which has a quorum" \
	finds 'no quorum agrees: replicas [02] and [13] have one'
check "the log reports that the replicas' states differ" logs 0 "states differ after batch"
halt TERM 2 3
rm -r db.2 db.3
for m in 2 3; do run $m old; done
check "the chosen program, their journals and empty databases cure that" \
	eval 'kv 100 call name >/dev/null'

anew
sed -i 's/^        old = .*/        raise SystemExit(3)/' svc/new.py
run 0 new --genesis
for m in 1 2 3; do run $m old --genesis; done
kv 100 call name >/dev/null && within 120 gone "$(cat pid.0)"
check "doctor reports why the local daemon has exited" \
	finds 'has ended with an error: the service counter'
run 0 old
check "doctor reports the cause of the exit after the daemon has restarted" \
	finds 'replica 0 ended .* the service counter'
done_testing
