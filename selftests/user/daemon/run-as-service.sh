#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftd as a system service: its notifications to the service manager, its exit status when a
# restart would not help, and the units of `make install-system`, which are run as systemd would
# run them.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

# listen NAME: act as a service manager's notification socket NAME, and write each message as a line
# of the file NAME.messages
listen()
{
	python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True:
    print(s.recv(4096).decode(), flush=True)' "$1" >"$1.messages" &
	pids="$pids $!"
	within 60 [ -S "$1" ] || bail "nobody listens"
}
sent() { grep -qx -- "$2" "$1.messages"; }
repeats() { [ "$(grep -cx -- "$2" "$1.messages")" -ge "$3" ]; }
# ends STATUS PID: wait for the process, and succeed if it exits with STATUS
ends()
{
	within 60 gone "$2" && wait "$2"
	[ $? = "$1" ]
}

# ---- notifications to the service manager
new_cluster
listen manager
listen other
NOTIFY_SOCKET=$dir/manager WATCHDOG_USEC=200000
export NOTIFY_SOCKET WATCHDOG_USEC
start 0 --genesis
watched=$pid
WATCHDOG_PID=$$
export WATCHDOG_PID
NOTIFY_SOCKET=$dir/other
start 1 --genesis
unwatched=$pid
unset NOTIFY_SOCKET WATCHDOG_USEC WATCHDOG_PID
for i in 2 3; do start $i --genesis; done
check "pbftd sends READY=1 to the service manager" within 60 sent manager READY=1
check "READY=1 is the first line that the service manager receives" \
	[ "$(head -n 1 manager.messages)" = READY=1 ]
check "pbftd sends the status that it takes part" within 60 sent manager 'STATUS=Takes part'
check "pbftd sends WATCHDOG=1 repeatedly" within 60 repeats manager WATCHDOG=1 5
kv 100 put first 1 || bail "the cluster does not answer"
check "an idle replica keeps sending WATCHDOG=1" within 60 repeats manager WATCHDOG=1 10
all_ready
kill "$watched" "$unwatched"
ends 0 "$watched" && within 60 sent manager STOPPING=1
ok $? "pbftd sends STOPPING=1 when it shuts down"
check "STOPPING=1 is the last notification" [ "$(tail -n 1 manager.messages)" = STOPPING=1 ]
ends 0 "$unwatched" && within 60 sent other STOPPING=1 && sent other READY=1 &&
	! sent other WATCHDOG=1
ok $? "pbftd sends no WATCHDOG=1 if WATCHDOG_PID names another process"

# ---- with --exit-final, status 3 marks the errors that a restart would not fix
rm log.0
start 0 --exit-final
within 60 grep -qs 'replica 0 of' log.0 && kill "$pid" && ends 0 "$pid"
ok $? "--exit-final: a stop by a signal gives status 0"
conf=none.conf
start 0 --exit-final
check "--exit-final: a missing cluster file gives status 3" ends 3 "$pid"
start 0
check "without --exit-final a missing cluster file gives status 1" ends 1 "$pid"
conf=''
sed "s/^Id = 0x.*/Id = 77/" cluster.conf >other.conf
conf=other.conf
start 0 --exit-final
check "--exit-final: a database of another cluster gives status 3" ends 3 "$pid"
conf=''
start 2 --exit-final --db other.db
check "--exit-final: an address in use, which may be temporary, gives status 1" ends 1 "$pid"
stop_all

# ---- the installed systemd units
mkdir -p usr etc/pbft lib run
ln -s "$bin" usr/bin
install_system() { make -s -C "$USER_TEST" "$1" DESTDIR="${2-}" PREFIX="$dir/usr"; }
check "make install-system installs below DESTDIR" install_system install-system "$dir/root"
mv "root$dir/usr"/* usr && [ -d root/etc/pbft ]
ok $? "make install-system creates /etc/pbft"
units=usr/lib/systemd/system

# The test may have only one user, so a script fakes the key's owner: u.key is not root's.
mkdir owners
touch owners/k.key owners/u.key
printf '#!/bin/sh\ncase "$*" in */u.key) echo 999 ;; *) echo 0 ;; esac\n' >owners/stat
chmod +x owners/stat
sed 's|in /etc/pbft/|in owners/|' $units-generators/pbft-generator | PATH=$dir/owners:$PATH sh -s $units
userspace=pbft@u.service.d/00-userspace.conf
grep -qx User=pbft $units/$userspace && [ ! -e $units/pbft@k.service.d ]
ok $? "the owner of the key decides whether a replica runs in the kernel or userspace"

# unit NAME KEY: print the value of this setting in the unit file NAME, with continued lines joined
unit()
{
	sed -e ':more' -e '/\\$/{N;s/\\\n//;b more' -e '}' "$units/$1" | sed -n "s/^$2=//p" | tail -n 1
}
if command -v systemd-analyze >/dev/null; then
	systemd-analyze verify --man=no "$units/pbft@r.service" "$units/pbft@u.service" \
		"$units/pbft-etcd.service" "$units/pbft-redis.service" >out 2>&1 && ! grep . out
	ok $? "systemd finds nothing wrong with the units"
else
	skip "the units" "there is no systemd-analyze"
fi
grep -q ExecStart "$units/pbft@.service" && ! grep -r -e --genesis usr/lib
ok $? "no unit begins a new cluster"

# runs UNIT INSTANCE: start the unit's ExecStart command as systemd would, and set $pid
runs()
{
	line=$(unit "$1" ExecStart | sed "s|%i|$2|g; s|%S|/var/lib|g; s|%t|/run|g")
	mkdir -p "run/pbft/$2" "lib/pbft/$2"
	rm -f "log.$2"
	# shellcheck disable=SC2016 # the inner shells expand these
	PBFTD_OPTIONS='--sync always' unshare -m sh -c 'mount --bind etc /etc && mount --bind lib /var/lib &&
		mount --bind run /run && eval "exec $0"' "$(echo "$line" | sed 's/\$\$/$/g')" >"log.$2" 2>&1 &
	pid=$!
	pids="$pids $pid"
}
if ! unshare -m mount --bind etc /etc 2>/dev/null; then
	skip "the units' commands" "this machine allows no mount namespace"
	done_testing
fi

# Do the first start as by-hand.rst describes it, and then let the service take over.
for i in 0 1 2 3; do
	cp cluster.conf etc/pbft/r$i.conf
	cp keys/replica-$i.key etc/pbft/r$i.key
	mkdir -p lib/pbft/r$i
	"$bin/pbftd" --userspace --genesis -c etc/pbft/r$i.conf -k etc/pbft/r$i.key \
		--db lib/pbft/r$i/db --journal lib/pbft/r$i/journal --journal-size 16M >first.$i 2>&1 &
	pid=$!
	pids="$pids $pid"
	within 60 grep -qs ready first.$i || bail "replica $i does not start: $(cat first.$i)"
	kill $pid
	ends 0 $pid || bail "replica $i does not end"
done
for i in 0 1 2 3; do runs $userspace r$i; done
check "four services form a cluster, after a first start of each alone" kv 100 put fruit apple
check "a service has its status file" within 60 [ -s run/pbft/r3/status ]
kill "$pid"
ends 0 "$pid" && runs $userspace r3 && within 60 grep -qs ready log.r3
ok $? "a service becomes ready after a restart"
grep -q 'journal in mode sync: [1-9]' log.r3
ok $? "the restarted service replays its journal"
chmod 644 etc/pbft/r3.key
kill "$pid"
ends 0 "$pid" && runs $userspace r3 && ends 3 "$pid"
ok $? "the userspace unit exits with status 3 if others may read the key"

# The kernel module is not available here, so only check how the kernel replica's unit fails.
# scripts/packaging/test.sh tests that unit with the module.
runs pbft@.service r3
ends 3 "$pid" && grep -q /etc/pbft/r3.key log.r3
ok $? "the kernel unit exits with status 3 if others may read the key"
unit pbft@.service RestartPreventExitStatus | grep -qw 3 &&
	! grep -q ^Restart $units/$userspace
ok $? "no unit is restarted after status 3"

rm -r $units/pbft@u.service.d
install_system uninstall-system && [ -z "$(find usr/lib usr/share ! -type d)" ]
ok $? "make uninstall-system removes all installed files"
done_testing
