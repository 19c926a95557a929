#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# guest.sh COMMAND...: the part of the benchmarks that runs in a VM. It creates several clusters
# in network namespaces, and measures them alternately. Each measurement prints one line, "BENCH
# NAME JSON" or "BENCH NAME NUMBERS".
#
# A cluster's name is a letter for its kind, followed by the size of its replies, as in k0:
#	k	kernel replicas with the built-in null service
#	d	kernel replicas, each with a pbftd that runs the null service
#	l	kernel replicas, each with pbftd on LMDB
#	u	userspace replicas with the null service
#	j	like l, with a journal in mode sync, in a file in memory
#	w	like j, with userspace replicas
#
# With two CPUs (PIN=1) the clients have the first, and all replicas share the second, including
# their softirqs and work items. Requests can then queue up while a batch is being agreed, as
# they do with one replica per machine. With one CPU a kernel replica runs inside the client's
# system call, so requests never overlap unless the network has a delay (DELAY, in tc's syntax).
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2086 # for lib.sh; lists of words
. "$(dirname "$0")/../lib.sh"

CLIENTS=100-355
N=4
NEXT_PORT=7000
SET=
DAEMON_OPTIONS=
MAC=siphash128
ENCRYPTED=	# the names of the clusters that use HMAC-SHA256 and encryption, like pbftctl init
BENCH_TIME="--seconds 1 --warmup 0.3"
PIN=
DELAY=
DELAY_OF_MANY=
LAST_WORK=
PROFILED=0/0
FLUSH_MS=20
SLOW_JOURNALS=	# set: the clusters j and w have their journals on devices with slow flushes
EXT4_JOURNALS=	# set: they have them in ext4 on a RAM disk, so that a flush does its real work
ROLES=		# set: the cluster has an administrator, and machines.sh gives client 101 a role
ON_CLIENTS=
ON_REPLICAS=
LINES_OF_PROFILE=40

say()
{
	echo "BENCH $*"
}

# with_cluster NAME COMMAND...: select this cluster's file and keys, and run the command
with_cluster()
{
	NAME=$1
	CONF=$T/$NAME.conf
	KEYS=$T/$NAME.keys
	shift
	"$@"
}

# delay SUFFIX: delay the namespace's outgoing packets by $DELAY
delay()
{
	[ -z "$DELAY" ] || in_ns "$1" tc qdisc add dev eth0 root netem delay "$DELAY" \
		limit 100000 || bail "packets of $1 cannot be delayed"
}

# steer SUFFIX MASK: if PIN is set, process the namespace's incoming packets on the CPUs in MASK
steer()
{
	[ -z "$PIN" ] || in_ns "$1" sh -c "echo $2 >/sys/class/net/eth0/queues/rx-0/rps_cpus" ||
		bail "packets of $1 cannot be steered"
}

# start_daemon_of I OPTION...: start the pbftd of kernel replica I.
start_daemon_of()
{
	id=$1
	shift
	background "pbftd-$NAME-$id" ip netns exec "$NS$id" $ON_REPLICAS pbftd -i "$NAME" "$@"
}

# start_user_of I OPTION...: start replica I in userspace.
start_user_of()
{
	id=$1
	shift
	background "pbftd-$NAME-$id" ip netns exec "$NS$id" $ON_REPLICAS pbftd --userspace --genesis \
		-c "$CONF" -k "$KEYS/replica-$id.key" --self "$id" \
		--status "$T/$NAME-status$id" "$@"
}

user_is_up()
{
	[ -s "$T/$NAME-status$1" ]
}

# each COMMAND...: run the command once for each replica, with its id as the last argument
each()
{
	i=0
	while [ $i -lt $N ]; do
		"$@" $i || bail "$NAME: $* $i failed"
		i=$((i + 1))
	done
}

kernel_null()	{ kernel_setconf "$2" --service null --null-reply "$1"; }
# device I: create a journal device in memory, each flush of which takes FLUSH_MS
device()
{
	truncate -s 32M "$T/$NAME-device$1" &&
		DEVICE=$(losetup -f --show "$T/$NAME-device$1") || return 1
	at="$DEVICE 0"
	DEVICE=/dev/mapper/$NAME-$1
	DM_DISABLE_UDEV=1 dmsetup create "$NAME-$1" \
		--table "0 $((32 << 11)) delay $at 0 $at 0 $at $FLUSH_MS"
}

kernel_first()	{ kernel_up "$1" --genesis; }
null_daemon()	{ start_daemon_of "$2" --service null --null-reply "$1"; }
# Start the pbftd of replica $1 on LMDB. It gets the replica's key so that it can vote.
store_daemon()
{
	id=$1
	shift
	# shellcheck disable=SC2046 # one option or none
	set -- "$@" $(no_journal "$@")
	start_daemon_of "$id" --db "$T/$NAME-db$id" -c "$CONF" -k "$KEYS/replica-$id.key" \
		$DAEMON_OPTIONS "$@"
}

user_null()	{ start_user_of "$2" --service null --null-reply "$1"; }
# Prepare the place of a journal. Unless that is a device, the daemon creates the file.
journal_file()
{
	if [ -n "$SLOW_JOURNALS" ]; then
		device "$1" && ln -s "$DEVICE" "$T/$NAME-journal$1"
	elif [ -n "$EXT4_JOURNALS" ]; then
		modprobe brd rd_size=$((280 << 10)) && mkdir "$T/disk$1" &&
			/usr/bin/mkfs.ext4 -q -b 4096 -T largefile -m 0 -J size=4 \
				-E lazy_itable_init=0,lazy_journal_init=0 "/dev/ram$1" &&
			mount -t ext4 "/dev/ram$1" "$T/disk$1" && : >"$T/disk$1/journal" &&
			ln -s "$T/disk$1/journal" "$T/$NAME-journal$1"
	fi
}

# The daemon brings the instance up, as it does after pbftctl join.
kernel_file()	{ store_daemon "$1" --genesis --journal "$T/$NAME-journal$1"; }
user_waits()	{ wait_until user_is_up "$1"; }

user_file()
{
	start_user_of "$1" --db "$T/$NAME-db$1" --journal "$T/$NAME-journal$1" $DAEMON_OPTIONS
}

# cluster KIND REPLY: create and start the cluster of this kind with replies of REPLY bytes
cluster()
{
	NAME=$1$2
	PORT=$NEXT_PORT
	NEXT_PORT=$((NEXT_PORT + 1))
	case " $ENCRYPTED " in
	*" $NAME "*) security='Mac=hmac(sha256) Encrypt=yes' ;;
	*) security=Mac=$MAC ;;
	esac
	plain_conf $N $security Heartbeat=600s StatusInterval=2s Timeout=30s $SET
	[ -z "$ROLES" ] || add_admin
	case $1 in
	k) each kernel_null "$2"; each kernel_first ;;
	d) each kernel_setconf; each kernel_first; each null_daemon "$2" ;;
	l) each kernel_setconf; each kernel_first; each store_daemon ;;
	j) each journal_file; each kernel_file ;;
	w) each journal_file; each user_file; each user_waits ;;
	u) each user_null "$2"; each user_waits ;;
	esac
	case $1 in
	[kdlj]) KINDS=$(yes k | head -n "$N"); each wait_kernel_active ;;
	esac
}

# pbftctl wait fails at once if the replica's daemon has not brought it up yet.
wait_kernel_active()	{ wait_until wait_kernel "$1" --active; }

# workload NAME: set WORK to the options of pbft-bench for this workload
workload()
{
	case $1 in
	logged) WORK="-w put --logged" ;;
	mix) WORK="-w mix --read-percent 90" ;;
	hot) WORK="-w get --key-space 16" ;;
	large) WORK="-w put --value-size 50000 --key-space 16" ;;
	cold) WORK="-w get --key-space 1000000000" ;;
	warming) WORK="-w get --depth 16" ;;
	*) WORK="-w $1" ;;
	esac
}

# load CLUSTER WORKLOAD CLIENTS [NAME]: run pbft-bench once, and report it as NAME
load()
{
	workload "$2"
	ip netns exec "${NS}c" $ON_CLIENTS pbft-bench -c "$T/$1.conf" --keys "$T/$1.keys" \
		--clients 100-$((99 + $3)) $WORK -t "$DEADLINE" $BENCH_TIME \
		--json "$T/json" >"$T/check" 2>&1 || {
		diag "$(cat "$T/check")"
		bail "pbft-bench on $1, $2, $3 clients"
	}
	say "load ${4:-$1} $2 $3 $(tr -d '\n' <"$T/json")"
}

# ---- CPU profiles ------------------------------------------------------------------------

packets()
{
	in_ns c cat /sys/class/net/eth0/statistics/rx_packets
}

busy()
{
	[ "$(packets)" -gt "$BUSY_AT" ]
}

# profile CLUSTER CLIENTS: print a CPU profile of the cluster under steady load, sampled every 30 us
profile()
{
	echo 0 >/proc/sys/kernel/kptr_restrict
	warm_for "$PROFILED"
	BENCH_TIME="--seconds 0.1"
	load "$1" "$PROFILED" "$2"	# warm up, so that the profiled run finds all keys known
	BUSY_AT=$(($(packets) + 10 * $2))
	background profiled ip netns exec "${NS}c" pbft-bench -c "$T/$1.conf" --keys "$T/$1.keys" \
		--clients "100-$((99 + $2))" $WORK -t "$DEADLINE" --seconds 600
	loaded=$PID
	wait_until busy || bail "the load does not begin"
	perf record -q -a -e cpu-clock -c 29973 -o "$T/perf.data" -- sleep 0.4
	kill -0 "$loaded" || bail "the load ended before its profile"
	end "$loaded"
	for by in comm,dso sym; do
		echo
		perf report -i "$T/perf.data" --stdio --no-children -s $by 2>/dev/null |
			grep -v '^ *#\|^ *$' | sort -rn | head -n "$LINES_OF_PROFILE"
	done
}

# ---- the benchmarks that the command line can name --------------------------------------

# rounds COUNT COMMAND...: run the command COUNT times, and print the number of each round first.
rounds()
{
	count=$1
	shift
	round=0
	while [ $round -lt $count ]; do
		round=$((round + 1))
		say "round $round $count"
		"$@"
	done
}

# warm_for WORKLOAD: read all keys first, so that gets are measured in the steady state
warm_for()
{
	if [ "$1" = get ] && [ "$LAST_WORK" != get ]; then
		for name in $CLUSTERS; do
			(BENCH_TIME="-n 9000 --warmup 0" && load "$name" warming 1) || exit 1
		done
	fi
	LAST_WORK=$1
}

# Measure each WORKLOAD:CLIENTS:OPERATIONS of $ROWS on all clusters.
store()
{
	for row in $ROWS; do
		clients=${row#*:}
		delay_for "${clients%:*}"
		warm_for "${row%%:*}"
		BENCH_TIME="-n ${row##*:} --warmup $WARMUP"
		for name in $CLUSTERS; do
			load "$name" "${row%%:*}" "${clients%:*}"
		done
	done
}

# Write most keys on all clusters before the measurements, so that no warm-up round is needed.
store_filled()
{
	delay_for 64
	BENCH_TIME="-n 2000 --warmup 0 --depth 64"
	for name in $CLUSTERS; do
		load "$name" put 1
	done
}

# delay_for CLIENTS: set the network delay to $DELAY_OF_MANY for several clients, and to none for
# one
delay_for()
{
	wanted=$DELAY_OF_MANY
	[ "$1" -gt 1 ] || wanted=
	[ "$wanted" != "$DELAY" ] || return 0
	DELAY=$wanted
	for host in c $(seq 0 $((N - 1))); do
		[ -n "$DELAY" ] || in_ns "$host" tc qdisc del dev eth0 root
		delay "$host"
	done
}

start_etcd()
{
	ETCD=$(dirname "$0")/peer-etcd.sh
	export PEER_DIR="$T" PEER_NODES=
	for id in 0 1 2; do
		PEER_NODES="$PEER_NODES$(address $id):2379:2380 "
	done
	for id in 0 1 2; do
		background "etcd-$id" ip netns exec "$NS$id" $ON_REPLICAS sh "$ETCD" serve $id
	done
	wait_until in_ns c sh "$ETCD" ready 2>/dev/null || bail "etcd has no leader"
}

# Measure each WORKLOAD:CLIENTS of $ROWS for a second, on all clusters and on etcd.
peers()
{
	for row in $ROWS; do
		set -- "${row%:*}" "${row#*:}"
		warm_for "$1"
		for name in $CLUSTERS; do
			load "$name" "$@"
		done
		in_ns c $ON_CLIENTS sh "$ETCD" load "$@" 600 1000 >"$T/peer" 2>"$T/h2load.log" ||
			bail "the load on etcd, $*"
		say "peer etcd $* $(tr '\n' ' ' <"$T/peer")"
	done
}

need pbftctl pbftd pbft-bench
need_module
modprobe -a loop dm-delay || bail "no devices for journals"
mount -o remount,size=100% / || bail "no room for the journals"

plan=$1
shift
for setting; do
	eval "${setting%%=*}=\${setting#*=}"
done
# Pin the clients to the first CPU and the replicas to the second. Use taskset only after `ip netns
# exec`, because busybox's taskset would run its built-in ip instead of the real one.
if [ -n "$PIN" ]; then
	ON_CLIENTS="taskset 1"
	ON_REPLICAS="taskset 2"
	echo 2 >/sys/devices/virtual/workqueue/cpumask || bail "work items cannot be pinned"
fi
make_net $N
n=0
while [ $n -lt $N ]; do
	steer $n 2
	n=$((n + 1))
done
steer c 1
n=0
while [ $n -lt $N ]; do
	delay $n
	n=$((n + 1))
done
delay c
for name in $CLUSTERS; do
	cluster "${name%%[0-9]*}" "${name#?}"
	say "cluster $name after $(now) ms"
done
for part in $plan; do
	case $part in
	filled) store_filled ;;
	peers) start_etcd; rounds "$ROUNDS" peers ;;
	store) rounds "$ROUNDS" store ;;
	machines) . "$(dirname "$0")/machines.sh" ;;
	profile) profile "$CLUSTERS" "$THROUGHPUT_CLIENTS" ;;
	*) bail "no such part: $part" ;;
	esac
done
ok 0 "measured"
