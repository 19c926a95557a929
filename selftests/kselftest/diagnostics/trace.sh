#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl trace on a primary and a backup whose instances have the same name, and the cleanup of
# the trace buffer when the command ends.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

TRACING=/sys/kernel/tracing

waits_or_gone()
{
	grep -qs waiting "$T/$1.log" || gone "$PID"
}

# tracer LOG I OPTION...: start pbftctl trace on replica I, wait until it is ready, and set PID
tracer()
{
	log=$1 id=$2
	shift 2
	background "$log" ip netns exec "$NS$id" pbftctl trace "$NAME" --timeout "$WAIT_MAX" "$@"
	wait_until waits_or_gone "$log"
}

# shows LOG PATTERN: succeed if the log matches the pattern, with its lines joined by semicolons
shows()
{
	tr '\n' ';' <"$T/$1.log" | grep -q "$2"
}

# check_phases TASK STEPS: check the logs of the backup, whose daemon got such a task, and of the
# primary, which has these steps between the request and its reply
check_phases()
{
	check "$NAME: the primary's phases are traced in order" shows "primary-$NAME" \
		"client 101, operation 1: .* request from 101;.* $2;.* reply to 101;\$"
	check "$NAME: the backup's phases are traced in order" shows "backup-$NAME" \
		"replica 1;.* pre-prepare from 0;.* $1;.* executed;.* reply to 101;\$"
}

buffers()
{
	find $TRACING/instances -maxdepth 1 -name 'pbftctl-*' | wc -l
}

need_module
if [ ! -d $TRACING/events ]; then
	skip "pbftctl trace" "this kernel has no tracepoints"
	exit 0
fi
make_net 3
# Only three of the four replicas run, so each of them must vote for every batch. The timeout is
# long, so that a slow machine causes no view change.
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s
start_cluster k k k x

tracer primary-r 0 --client 101
primary=$PID
tracer backup-r 1 --client 101
backup=$PID
tracer json 0 --client 102 --count 20 --json
json=$PID
check_is "the global trace buffer is not used" "$(cat $TRACING/events/pbft/enable)" 0
records "$T/many.rec" 1 20
check "client 102 stores 20 pipelined records" kv_as 102 load "$T/many.rec"
check "client 101 stores one value" kv_as 101 put alpha one
for pid in $primary $backup $json; do
	check "pbftctl trace exits by itself" wait "$pid"
done
diag "$(cat "$T/primary-r.log")"
# A batch is executed tentatively, unless it is committed before the daemon is ready for it.
# The PREPAREs may arrive before or after that, but the reply waits for them.
check_phases '\(tentative\|apply\)' '\(tentative\|apply\);.* executed'
check "the reply follows the PREPAREs" shows primary-r 'pre-prepare to 1;.* prepare from .* prepare from .* reply to 101;$'
check_is "the trace has no events of other namespaces" \
	"$(grep -c ' from 0$\| to 0$' "$T/primary-r.log")" 0
check_is "JSON has each operation once, from its request to its reply" "$(sed -n \
	's/.*"t":\([0-9]*\),.*"total_ns":\([1-9][0-9]*\),.*"request","from":102.*"ns":\2,"phase":"reply".*/\1/p' \
	"$T/json.log" | sort -n)" "$(seq 20)"

tracer killed 0
end "$PID" KILL
check_is "SIGKILL stops the tracing" "$(cat "$TRACING/instances/pbftctl-$PID/tracing_on")" 0
in_ns 0 pbftctl trace "$NAME" --timeout 100ms 2>"$T/err"
check_is "trace exits with status 3 on a timeout without an operation" $? 3
tracer ended 0
end "$PID"
check_is "no trace buffer is left, even after signals" "$(buffers)" 0

check "an unknown instance is refused" refused "no instance has the name" in_ns 0 pbftctl trace none
check "--client refuses a replica's id" \
	refused "not a whole number from 64 to" pbftctl trace "$NAME" --client 3
check_is "formats have numbers for constants, as perf needs them" \
	"$(cat $TRACING/events/pbft/*/format | grep -c '{ PBFT_')" 0

# Without ReadOnly a batch is executed only when it is committed, so its trace has the commit votes.
NAME=committed PORT=7001
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s ReadOnly=no
start_cluster k k k x
tracer primary-committed 0 --client 101
primary=$PID
tracer backup-committed 1 --client 101
check "client 101 stores one value without ReadOnly" kv_as 101 put alpha one
wait "$primary" "$PID"
check_phases apply 'pre-prepare to 1;.* prepare from .* apply;.* executed'
check "the trace shows commit votes" shows primary-committed ' commit from [12];'
