#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl join --run, the probes and the keys, as a container in Kubernetes uses them.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# enter I [SNAPSHOT]
enter()
{
	: >"log.$1"
	pbftctl join "$(bundle "$1")" --dir "m$1" ${2:+--restore "$2"} --run -- --journal-size 16M \
		--metrics "127.0.1.$(($1 + 1)):$port" >"log.$1" 2>&1 &
	echo $! >"pid.$1"
	pids="$pids $!"
}
# answers I PATH STATUS
answers() { [ "$(curl -s --noproxy '*' -m 60 -o out -w '%{http_code}' "127.0.1.$(($1 + 1)):$port/$2")" = "$3" ]; }
are_ready() { for m; do within 120 answers "$m" readyz 200 || return; done; }
is_not_counted() { answers "$1" readyz 503 && grep -q 'does not count' out; }
names_link() { pbftctl doctor "$(db 2)" 2>&1 | grep -qi 'replica 3.*replica 2\|replica 2.*replica 3'; }
reads_secret()
{
	unshare -m sh -ec "mount -t tmpfs none secret; install -m 644 app/client.key secret
		mount -o remount,$1 secret; pbft-kv -c app/cluster.conf -k secret/client.key -t 120 get key" >out
}

skip_without curl
init_cluster --set Heartbeat=3s
check "--run needs --dir" exits 2 'needs --dir' pbftctl join "$(bundle 0)" --run
check "and a replica's bundle" exits 2 'of a replica' pbftctl join cluster/clients.bundle --dir app --run
check "--dir looks up no user" env LD_PRELOAD="$bin/lacking-host.so" NO_USERS=1 \
	pbftctl join "$(bundle 0)" --userspace --dir trial
enter 0
check "a daemon that waits for the others is live" within 120 answers 0 livez 200
check "but not ready" answers 0 readyz 503
check_is "the process has become the daemon" "$(cat "/proc/$(cat pid.0)/comm")" pbftd
for n in 1 2 3; do enter $n; done
check "empty volumes wait for the operator" logs 3 'empty volume.*pbftctl begin'
pbftctl doctor m3 >out 2>&1
check "doctor says so too" grep -q 'pbftctl begin' out
for n in 0 1 2; do ctl begin "$(db $n)" || bail "$(cat err)"; done
check "begin can be repeated" ctl begin "$(db 0)"
stop 3 && enter 3
logs 3 'empty volume' && logs 0 'waits for replica 3'
ok $? "a restart is no consent, and the others wait for it"
check "begin names a wrong directory" exits 3 DIR/r/db pbftctl begin m3 --timeout 0.1
ctl begin "$(db 3)"
check "all replicas become ready after the last begin" are_ready 0 1 2 3
ctl begin "$(db 3)"
check "a later begin does nothing" grep -q 'started already' out
app put key value || bail "no answer"

stop 0 1 2 3
chmod -R g+rw m?
check "pbftd refuses a key that fsGroup has opened, and names the way out" exits 1 'join --run' \
	pbftd --userspace -c m0/r.conf -k m0/r.key --db m0/r/db --service mvcc
enter 0
logs 0 ' at batch ' || bail "the second start fails: $(tail -n 1 log.0)"
check "a replica that has restarted alone is not ready" answers 0 readyz 503
for n in 1 2 3; do enter $n; done
check "it is with the others" are_ready 0 1 2 3
stop 1 && enter 1 && votes 1
check "a probe waits for the first batch of an idle cluster" answers 1 readyz 200
stop 1
CLOCK_AHEAD=-300 LD_PRELOAD="${LD_PRELOAD-} $wrong_clock" enter 1
check "a replica with a wrong clock is not ready" within 120 is_not_counted 1
check "wait agrees, and names the clock" within 120 exits 3 clock \
	pbftctl wait "$(db 1)" --active --voting --synced --timeout 2
stop 1 && enter 1 && votes 1
if [ "$(ip -o link | grep -c ,UP)" = 1 ] && nft add table ip cut 2>/dev/null; then
	nft add chain ip cut in '{ type filter hook prerouting priority -500; }'
	nft add rule ip cut in ip saddr . ip daddr '{ 127.0.0.3 . 127.0.0.4, 127.0.0.4 . 127.0.0.3 }' drop
	check "a replica that is cut off from one running peer is not ready" within 120 is_not_counted 2
	check "nor is that peer" within 120 is_not_counted 3
	check "the other two are" are_ready 0 1
	stop 2 && enter 2 && logs 2 'ready at batch'
	check "wait notices that right after a restart" exits 3 timeout \
		pbftctl wait "$(db 2)" --active --voting --synced --timeout 3
	check "it refers to doctor" within 120 exits 3 'doctor names' \
		pbftctl wait "$(db 2)" --active --voting --synced --timeout 1
	check "which names the link" within 120 names_link
	nft delete table ip cut
	check "all are when the link works again" are_ready 0 1 2 3
else
	skip "a broken link" "it needs nft and a network namespace"
fi
stop 2 3
check "a replica without a quorum is not ready" within 120 answers 0 readyz 503
check "but live" answers 0 livez 200
enter 2
are_ready 0 1 2 || bail "the cluster does not recover"
rm -r m3
ctl invite "$(machine 3)" --replace 3 || bail "invite failed: $(cat err)"
enter 3 first-snapshot
check "an invited machine ignores the --restore of the first ones" are_ready 3

mkdir secret
if unshare -m mount -t tmpfs none secret 2>/dev/null; then
	check "a key that all may read is refused" exits 2 'chmod 600' reads_secret rw
	check "unless it is mounted as a secret" reads_secret ro
else
	skip "a key that is mounted as a secret" "this test may not mount"
fi
done_testing
