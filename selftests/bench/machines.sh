# shellcheck shell=sh disable=SC2154,SC2086,SC2034 # the variables are those of guest.sh
# SPDX-License-Identifier: GPL-2.0
# The part "machines" of guest.sh, which machines.py runs. It puts the one cluster in $CLUSTERS
# under each load of $ROWS, and prints what floor/pbft_meter.c has measured. A row is
# NAME:CLIENTS:OPERATIONS:OPTIONS, with commas between the options of pbft-bench. With
# SLOW_JOURNALS it times reads instead, without writers and beside them. With ROLES, a row whose
# name begins with "role-" has a client with a role.

METER=/proc/pbft_meter

tell_meter() { in_ns "$1" sh -c "echo machine $2 >$METER"; }

# Delay each datagram once, in the bridge's namespace, so that no machine pays for the delay.
delay_towards() { in_ns b tc qdisc add dev "v$1" root netem delay 1ms limit 100000; }

add_replica() { tell_meter "$1" "$1" && delay_towards "$1"; }
has_voted() { grep -q 'cluster version is now' "$T/pbftd-$NAME-$1.log"; }
await_vote() { wait_until has_voted "$1"; }

bench()
{
	case ${row-} in role-*) first=101 ;; *) first=100 ;; esac
	last=$((first - 1 + $1)) count=$2
	shift 2
	ip netns exec "${NS}c" pbft-bench -c "$CONF" --keys "$KEYS" --clients "$first-$last" \
		-t "$DEADLINE" -n "$count" --warmup 0 "$@" >"$T/check" 2>&1 && return
	diag "$(cat "$T/check")"
	bail "pbft-bench $*"
}

# The number of READs that a kernel backup has answered, and how many of them from its cache.
read_counts()
{
	case $NAME in
	j*) echo "$(counter 1 reads) $(counter 1 reads_cached)" ;;
	*) echo 0 0 ;;
	esac
}

# schedule OPTION...: set the scheduling policy of the daemons' event loops. Their other threads
# keep theirs.
schedule()
{
	for daemon in $daemons; do
		/bench/chrt --reset-on-fork --pid "$@" "$daemon" || bail "chrt $*"
	done
}

# stagger MICROSECONDS: delay the datagrams for each replica by this much more than those for the
# one before it, so that the replicas take turns. With equal delays, a replica that waits for the
# shared processor receives a PREPARE that it does not need, which would count as a part of its path.
stagger()
{
	for id in $(seq 1 $((N - 1))); do
		in_ns b tc qdisc change dev "v$id" root netem delay $((1000 + id * $1))us \
			limit 100000 || bail "the delay cannot be changed"
	done
}

# arrange OPTION...: A softirq runs at once, but on the shared processor a daemon would wait for
# busy clients, and then find dozens of requests. So give it priority, as if its machine were idle.
# The row "shared" does without that. In the row "bursts" the primary of either kind gets its
# datagrams every 4 ms, as if its machine were saturated.
arrange()
{
	case $row:$clients:$* in
	shared:*) schedule --other 0 ;;
	*--depth*) schedule --fifo 1 ;;
	*:1:*) schedule --other 0 ;;
	*) schedule --fifo 1 ;;
	esac
	# A put --logged needs two COMMITs, which may share a wake-up, so it keeps equal delays.
	case $clients:$* in
	*--depth* | *--logged*) stagger 0 ;;
	1:*) stagger 250 ;;
	*) stagger 0 ;;
	esac
	case $row in bursts) slot=4ms ;; *) slot=0 ;; esac
	in_ns b tc qdisc change dev v0 root netem delay 1ms limit 100000 slot $slot $slot ||
		bail "netem has no slots"
}

events() { wc -l <"$T/watcher.log"; }
has_events() { [ "$(events)" -ge "$1" ]; }
sees_a_put() { bench 1 1 -w put --key-space 1 && has_events 1; }

# The watcher has a machine of its own, so that the meter takes none of its polls for an operation.
start_watcher()
{
	{ add_host s && delay_towards s; } || bail "no host for the watcher"
	background watcher ip netns exec "${NS}s" pbft-kv -c "$CONF" -k "$KEYS/client-163.key" \
		watch --prefix bench-
	watcher=$PID
	wait_until sees_a_put || bail "the watch does not begin: $(cat "$T/watcher.log")"
}

end_watcher()
{
	wait_until has_events "$operations" || bail "the watch has seen only $(events) puts"
	end "$watcher"
}

# measure NAME CLIENTS OPERATIONS OPTION...: leave out the clients' first and last operations. The
# meter counts messages, so measure the whole run of a client that puts several into one.
measure()
{
	row=$1 clients=$2 operations=$3
	shift 3
	arrange "$@"
	[ "$row" != watched ] || start_watcher
	margin=$((8 + 4 * clients)) before=$(read_counts)
	case $* in
	*--depth*)
		echo "run 0 $((2 * operations)) 0" >$METER
		bench "$clients" "$operations" "$@"
		;;
	*)
		echo "run $margin $operations $((N - (N - 1) / 3))" >$METER
		bench "$clients" $((margin + operations + clients + 1)) "$@"
		;;
	esac
	say "machines $row $clients $before $(read_counts) $(cat $METER)"
	[ "$row" != watched ] || end_watcher
}

# Reads begin at fixed times, because a client that waits for each would send few during a stall.
time_reads()
{
	bench 1 100 -w get --key-space 1 --rate 190 --depth 8 --json "$T/json"
	say "reads $(tr -d '\n' <"$T/json")"
}

time_reads_beside_writers()
{
	time_reads
	background writers ip netns exec "${NS}c" pbft-bench -c "$CONF" --keys "$KEYS" \
		--clients 101-102 -t "$DEADLINE" -w put --seconds 600 --history "$T/written"
	writers=$PID
	wait_until test -s "$T/written" || bail "the writers do not begin"
	time_reads
	alive "$writers" || bail "the writers have ended before the reads"
	end "$writers"
}

daemons=$TEST_PIDS
insmod /bench/pbft_meter.ko || bail "pbft_meter.ko cannot be loaded"
each await_vote
if [ -n "$ROLES" ]; then
	{ wait_until has_roles && submit_change allow bench write bench- assign 101 bench; } ||
		bail "the client gets no role"
fi
bench 1 1000 -w put --sequential --depth 64
each add_replica
tell_meter c 16
delay_towards c
# Pass the checkpoint that commits those keys. Also, a new kernel cluster flushes more often until
# its replicas have exchanged a STATUS.
bench 1 128 -w put --key-space 1 && sleep 3
[ -z "$SLOW_JOURNALS" ] || time_reads_beside_writers
for row in $ROWS; do
	# shellcheck disable=SC2046 # no field has a space
	measure $(echo "$row" | tr ':,' '  ')
done
