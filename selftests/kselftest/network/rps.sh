#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Receive packet steering (RPS) spreads each replica's datagrams over eight processors, so that
# they enter one instance at the same time. Under load, keys change and the primary is deleted.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# Print how often RPS has woken each of the first eight processors.
wakeups()
{
	head -n 8 /proc/net/softnet_stat | cut -d ' ' -f 10
}

# Succeed if RPS has used all eight. Otherwise add flows, because a hash chooses their processors.
all_steered()
{
	wakeups | paste "$T/wakeups" - | awk '$1 "" == $2 "" { exit 1 }' && return
	kv_as 109 put another flow
	return 1
}

# advances I: wait until replica I has executed two more checkpoint intervals
advances()
{
	wait_field "$1" last_exec -ge $(($(field "$1" last_exec) + 32))
}

[ -e /sys/class/net/lo/queues/rx-0/rps_cpus ] || skip_rest "this kernel has no RPS"
[ "$(nproc)" -ge 8 ] || skip_rest "this machine has fewer than eight processors"
need pbft-bench check-history
need_module
make_net 4
# Without heartbeats only the clients advance the log.
make_conf 4 CheckpointInterval=16 Window=64 Timeout=10s Heartbeat=60s
KINDS='k k k k'
for id in 0 1 2 3; do
	in_ns $id sh -c 'echo ff >/sys/class/net/eth0/queues/rx-0/rps_cpus' || bail "RPS is refused"
done
for_kind k kernel_setconf
for id in 0 1 2 3; do
	kernel_up $id --genesis --journal "$T/journal$id" --journal-size 64M || bail "up $id"
done
for_kind k start_daemon
wait_all wait_active

wakeups >"$T/wakeups"
start_bench load 100-107 -s 86400 -d 2 --key-space 50
check "the load advances" advances 0
check "all eight processors receive datagrams" wait_until all_steered
records "$T/large.rec" 1001 1010 9000
check "fragmented requests are stored beside the load" kv_as 108 load "$T/large.rec"
for id in 0 1 2 3; do
	check "replica $id changes its keys" in_ns $id pbftctl rotate-key "$NAME" 1
done
check "the load advances with the new keys" advances 0

find_primary 0
others=$(seq 0 3 | grep -vx "$PRIMARY")
next=$(((PRIMARY + 1) % 4))
crash "$PRIMARY"
check "the others replace a deleted primary" wait_view $next $((VIEW + 1))
check "the load advances in the new view" advances $next
kill -INT "$BENCH"
history_suite load
diag "$(grep -vc '^#' "$T/load.history") operations"
check "the fragmented requests are intact" kv_as 108 verify "$T/large.rec"
# shellcheck disable=SC2086 # one word a replica
{
	check "no other replica has stopped" running $others
	agree_suite $others
}
# lockdep turns itself off at its first report, and when its tables are full.
[ ! -e /proc/lockdep_stats ] ||
	check "lockdep has watched to the end" grep 'debug_locks: *1' /proc/lockdep_stats
