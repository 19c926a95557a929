#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# After a suspension that has outlasted its lease, a holder stops without any answer of the cluster.
# A suspension is simulated by stopped processes, whose monotonic clock then omits that time.
# shellcheck disable=SC2317,SC2016 # called by name; for the inner shell
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

ttl=6
new_cluster Window=32 CheckpointInterval=16
start_all --service mvcc
replicas=$pids
printf '%-20s' 0 >slept

# on_laptop COMMAND...: start the command with the clocks of the suspended machine
on_laptop()
{
	PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-102.key CLOCK_SLEPT=1 CLOCK_AHEAD=$dir/slept \
		PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib" \
		LD_PRELOAD=$wrong_clock "$@" &
	pids="$pids $!"
}

# Each program stops itself, so that its next step is the first after the suspension.
cat >holder.py <<'END'
import asyncio, os, signal, sys
import pbft

def sleep(lock):
    assert lock.held
    os.kill(os.getpid(), signal.SIGSTOP)
    print("held" if lock.held else "lost")

async def hold():
    async with pbft.AsyncClient() as client, client.lock("async", int(sys.argv[2])) as lock:
        sleep(lock)

try:
    if sys.argv[1] == "async":
        asyncio.run(hold())
    else:
        with pbft.Client() as client, client.lock("sync", int(sys.argv[2])) as lock:
            sleep(lock)
except pbft.LockLost:
    print("raised")
END
is_stopped() { grep -q '^State:.T' "/proc/$1/status"; }

sleepers=''
for kind in sync async; do
	on_laptop python3 -B holder.py $kind $ttl >$kind.out
	sleepers="$sleepers $!"
	within 60 is_stopped $! || bail "Python does not get the lock"
done
on_laptop "$bin/pbft-kv" lock tool --ttl $ttl sh -c \
	'trap "touch cleaned" TERM; echo $PPID >supervisor; while :; do sleep 1 & wait; done' 2>tool.err
tool=$!
within 60 [ -s supervisor ] || bail "the job does not begin"
sleepers="$sleepers $tool $(cat supervisor)"
# shellcheck disable=SC2086 # several processes
kill -STOP $sleepers
began=$(date +%s)
for name in sync async tool; do kv 100 lock $name true || bail "the lock does not pass on"; done

# shellcheck disable=SC2086
kill -STOP $replicas
printf '%-20s' $(($(date +%s) - began - 1)) 1<>slept
# shellcheck disable=SC2086
kill -CONT $sleepers
within 60 grep -q 'could not be renewed in time' tool.err && [ ! -e cleaned ]
ok $? "pbft-kv kills its command at once"
# shellcheck disable=SC2086
kill -CONT $replicas
for kind in sync async; do
	within 60 grep -q raised $kind.out
	check_is "a $kind Python holder knows of the loss" "$(xargs <$kind.out)" "lost raised"
done
done_testing
