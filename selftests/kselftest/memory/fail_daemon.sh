#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Fails allocations on the netlink path between the module and its daemon. First each allocation for
# each kind of answer from the daemon fails in turn, and the daemon resends a refused answer. Then
# random allocations fail. A daemon may choose to exit, but its kernel instance must not stop.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
. "$(dirname "$0")/../../lib-fail.sh"

need_injection
need nl-answers pbftctl pbftd pbft-kv
need_module

null_with_answers fail
cleanup

make_net 4
rm -rf "$KEYS"
make_conf 4 CheckpointInterval=16 Window=64
start_cluster k k k k
start_load two 101 1000
check "load is under way" wait_until acked_reach two 20
control ignore-gfp-wait N
control task-filter Y
control interval 1
control times 100000
# Make allocations of daemon 1 fail. Wait until it has bound to its instance, so that its startup
# does not fail.
make_fail()
{
	wait_field 1 bound = true && echo 1 >"/proc/$(daemon_pid 1)/make-it-fail"
}
make_fail || bail "daemon 1 cannot be made to fail"
control probability 2

# Succeed once more than 30 allocations have failed. Each call also sends a request, and restarts
# daemon 1 if it has exited.
enough_failed()
{
	kv_as 102 put more yes
	if gone "$(daemon_pid 1)"; then
		diag "the daemon has ended: $(tail -n 1 "$T/pbftd-$NAME-1.log")"
		start_daemon 1
		make_fail
	fi
	[ "$(cat $debug/failslab/times)" -lt 99970 ]
}
check "allocations of daemon 1 fail" wait_until enough_failed
control probability 0
cat "$T/check"
diag "failed: $((100000 - $(cat $debug/failslab/times)))" \
	"and $((100000 - $(cat $debug/fail_page_alloc/times)))"
gone "$(daemon_pid 1)" && start_daemon 1
check "the load ends without an error" wait_load
check "all records of the load are stored" kv verify "$T/two.rec"
check "no replica stopped" running 0 1 2 3
agree_suite 0 1 2 3
