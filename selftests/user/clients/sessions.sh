#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Machines use one key one after the other, with different clocks, in a cluster from pbftctl init.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib"
export PYTHONDONTWRITEBYTECODE=1 PBFT_CLUSTER=app/cluster.conf PBFT_KEY=app/client.key

# container NAME SECONDS COMMAND...: run the command as if on a machine of its own, whose clock is
# ahead by SECONDS
container()
(
	: >>"null.$1"
	export LD_PRELOAD="$USER_TEST/build/bin/fake-hosts.so $wrong_clock"
	export FAKE_MACHINE="null.$1" CLOCK_AHEAD="$2"
	shift 2
	"$@"
)

# jobs_run COUNT COMMAND...: run the command in so many containers, whose clocks differ by hours
jobs_run()
{
	left=$1
	shift
	while [ $((left -= 1)) -ge 0 ]; do
		container "$1.$left" $((left % 2 * 7200)) "$@" || return
	done
}

restart_all()
{
	for n in 0 1 2 3; do stop $n && run $n && votes $n || return; done
}

join_all
check "140 jobs use one key, each in its own container" jobs_run 140 app put job 1

container ahead 31536000 app put clock ahead && restart_all
ok $? "a client's clock was a year ahead, and then all replicas restart"
container behind 0 app put clock right
ok $? "a client with a correct clock is served"
writes() { python3 -c 'import pbft; print(pbft.Client().range("clock").records[0].version)'; }
check "each of the two puts has executed once" [ "$(writes)" = 2 ]

# After a crash the databases lack the newest session, which only the journals have.
crash_all()
{
	for n in 0 1 2 3; do kill -9 "$(cat "pid.$n")"; done
	for n in 0 1 2 3; do within 120 gone "$(cat "pid.$n")" || return; done
	for n in 0 1 2 3; do run $n; done
}

after_crashes()
{
	for round in 1 2 3; do
		container "crash.$round" $((31536000 * (round + 1))) app put crash "$round" &&
			crash_all && container behind 0 app put crash again || return
	done
}
check "a client with a correct clock is served at once after a crash of all replicas" after_crashes

check "an mvcc request from before fork() executes once" timeout 300 \
	python3 -W ignore "$USER_TEST/selftests/user/clients/fork_clients.py" queued_mvcc
done_testing
