#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Many processes and machines use one client key at the same time. Then administrators replace the
# key.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

skip_without python3
export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib"
export PYTHONDONTWRITEBYTECODE=1 PBFT_CLUSTER=cluster.conf
cases=$USER_TEST/selftests/user/clients/shared_key.py
run_case() { PBFT_KEY=keys/client-$1.key python3 -W ignore "$cases" "$2"; }

# elsewhere MACHINE COMMAND...: run the command as if on another machine, so that it does not see
# the locks by which local processes that share a key choose distinct ids
elsewhere()
(
	: >>"machine.$1"
	export LD_PRELOAD="$USER_TEST/build/bin/fake-hosts.so" FAKE_MACHINE="$dir/machine.$1"
	shift
	"$@"
)

# step: let the long-running background client do one more round of operations, and wait for it
steps=0
step()
{
	steps=$((steps + 1))
	echo >&3 && within 120 grep -qx $steps application.out
}

new_cluster
found
for m in 0 1 2 3; do boot $m --genesis; done
members >/dev/null || bail "the members are not in the log"

mkfifo application.in
run_case 100 application <application.in >application.out &
pids="$pids $!"
exec 3>application.in
step || bail "the application does not start"
kv 100 put look 1 && step
ok $? "pbft-kv does not disturb an application with the same key"
elsewhere 1 kv 100 put look 2 && step
ok $? "pbft-kv on another machine does not disturb an application with the same key"
lease_ends=$(($(date +%s) + 32))

check "fifty forked workers with one key lose no increment" run_case 101 workers
check "a key has at most 128 users, and closing one admits another" run_case 102 limit

jobs=''
for m in 1 2 3 4 5 6 7 8; do
	seq 100 | sed "s/.*/$m.&\t1/" | elsewhere $m kv 103 -q load - >"load.$m" 2>&1 &
	jobs="$jobs $!"
done
failed=0
for job in $jobs; do wait "$job" || failed=1; done
ok $failed "eight machines start with one key at the same moment"

chmod 640 keys/client-103.key admin-1.key
check "a group-readable client key is accepted" kv 103 put group 1
ctl change -c cluster.conf rekey >unsigned
sign unsigned 1
check "a group-readable administrator key is refused" grep -q "others may read" out
chmod 660 keys/client-103.key
kv 103 get group 2>out
check "a group-writable client key is refused" grep -q "others may read" out
chmod 600 keys/client-103.key admin-1.key

cp cluster.conf before.conf
mv keys/client-102.key old.key
ctl genkey keys/client-102.key >/dev/null
check "one change replaces a client's key" change rotate 102 "$(ctl pubkey keys/client-102.key)"
check "the new key works under the old id" kv 102 put rotated 1
old_key_fails() { ! "$bin/pbft-kv" -c before.conf -k old.key -t 1 put rotated 2 2>/dev/null; }
check "the replaced client key no longer works" within 60 old_key_fails
ctl genkey next.key >/dev/null
signed own rotate 103 "$(ctl pubkey next.key)"
! submit own --new-key old.key && grep -q "is not the key" out
ok $? "a client that replaces its own key must have the new one"
submit own --new-key next.key && "$bin/pbft-kv" -c cluster.conf -k next.key -t 120 put rotated 3
ok $? "a client that has replaced its own key is served with the new one"

# The replicas lease each id of a shared key to one machine for 30 seconds. The background client
# has been idle for longer, so another machine gets its id and replaces its session.
lease_ended() { [ "$(date +%s)" -ge $lease_ends ]; }
until lease_ended; do sleep 1; done
elsewhere 2 kv 100 put look 3 && step
ok $? "an idle application moves to another id when its lease has ended"
done_testing
