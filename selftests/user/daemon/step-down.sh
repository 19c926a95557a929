#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# During planned restarts no client may wait for more than a tenth of Timeout. A retransmission takes
# a third of that. Timeout is long here, so that the rest covers the seconds for which other tests
# stall the disk. `make check-all` also runs it alone, with the default: TIMEOUT_MS=1000.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

timeout_ms=${TIMEOUT_MS:-60000}

ctl() { "$bin/pbftctl" "$@" >out 2>err; }
prints() { pattern=$1 && shift && ctl "$@" && grep -q -e "$pattern" out; }
ready() { ctl wait "./db.$1" --active --voting --synced --timeout 120; }

start_one()
{
	start "$@" --journal "j.$1" --journal-size 16M
	echo "$pid" >"pid.$1"
}

new()
{
	stop_all
	rm -rf db.? j.? keys status.?
	new_cluster Window=16 CheckpointInterval=8 "Timeout=${timeout_ms}ms" "$@"
	for n in 0 1 2 3; do start_one $n --genesis; done
	all_ready
	kv 100 put first 1 || bail "the cluster does not answer"
}

# Stop replica $1 by a signal or by pbftctl, start it again, and wait until it has caught up.
restart()
{
	if [ $(($1 % 2)) = 0 ]; then kill "$(cat "pid.$1")"; else ctl down "./db.$1"; fi
	within 120 gone "$(cat "pid.$1")" || return
	other=$((($1 + 1) % 4))
	within 120 at_least "$other" last_exec $(($(field "$other" last_exec) + 20)) || return
	start_one "$1"
	ready "$1" && ctl wait "./db.$1" --seq $(($(field "$other" last_exec) + 20)) --timeout 120
}

# Restart all replicas in the order in which they become the primary.
rolling_restart()
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 101-103 -w mix -r 300 -s 600 \
		--warmup 0 -H history >bench 2>&1 &
	load=$!
	pids="$pids $load"
	within 120 at_least 0 last_exec 20 || return
	for n in 0 1 2 3; do restart "$n" || return; done
	kill -INT "$load"
	wait "$load"
	awk -v bound=$((timeout_ms / 10)) '
		$3 != "-" { n++; if ($3 - $2 > most) most = $3 - $2 }
		END {
			printf "# %d operations, the slowest took %.1f ms\n", n, most / 1e6
			exit !(n > 100 && most < bound * 1e6)
		}' history
}

new
check "step-down on a backup changes nothing and names the primary" \
	prints 'replica 0 is already the primary' step-down ./db.2
check "a rolling restart delays no client by a tenth of Timeout" rolling_restart
check "each primary has handed over once in the rolling restart" [ "$(field 0 view)" = 4 ]
check "step-down makes the next replica the primary" \
	prints 'replica 1 is now the primary, in view 5' step-down ./db.0
ctl down ./db.2
check "the cluster serves after a step-down, with one replica stopped" kv 100 put second 2
refused() { ! ctl step-down ./db.1 && grep -q 'stays the primary.*replica 2' err; }
check "a primary does not hand over to a stopped replica" refused

# Only one replica, chosen by the client's id, sends a large result in full. Try all four clients,
# so that one of them would choose the stopped replica.
large=$(printf %02000d 1)
kv 100 put large "$large"
new_clients()
{
	for client in 100 101 102 103; do
		[ "$(seconds=$((timeout_ms / 2))ms kv "$client" get large)" = "$large" ] || return
	done
}
check "a new client does not wait for a result from the stopped replica" new_clients

new Turn=1
check "a rolling restart with proposer rotation delays no client by a tenth of Timeout" \
	rolling_restart
done_testing
