# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash
# lib.sh: the library of the functional tests. A test sources it, creates a cluster of network
# namespaces on one bridge, and prints KTAP. Everything that it creates has the test's prefix,
# and is removed by process id or by name when the test ends.
#
# Replica i listens in namespace $NS$i, clients run in ${NS}c, and the bridge is in ${NS}b. The
# kinds of replica are: k, a kernel instance "r" with a pbftd bound to it; u, pbftd --userspace;
# n, an instance with the null service; e, a Byzantine replica (evil-replica) with the
# behaviours in $TRAITS; and x, a replica that is not started.

set -u
# The script that sources this file is one or two directories below it.
LIB_DIR=$(dirname "$0")/..
[ -f "$LIB_DIR/lib-clients.sh" ] || LIB_DIR=$LIB_DIR/..
# shellcheck source-path=SCRIPTDIR source=tap.sh
. "$LIB_DIR/tap.sh"
# shellcheck source-path=SCRIPTDIR source=settings.sh
. "$LIB_DIR/settings.sh"
NS=pb$$-
T=$(mktemp -d "${TMPDIR:-/tmp}/pbft-test.XXXXXX") || exit 1
DEADLINE=${DEADLINE:-120}	# seconds that any step may take on a slow machine
# The seconds after which a step counts as hung, even on a busy machine.
WAIT_MAX=${WAIT_MAX:-$((DEADLINE * 5))}
# The seed of the test's random choices. Set it to replay a run.
SEED=${SEED:-$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')}
tap_log=$T/check
# Each attempt of wait_until starts programs, which is slow under emulation. Benchmarks need a short
# pause all the same.
tap_longest_pause=10
KSFT_SKIP=4		# the exit status of a skipped kselftest
PORT=7000
FAMILY=4
CLIENTS=100-109
NAME=r
TEST_PIDS=
TEST_NETNS=
KINDS=
# shellcheck source-path=SCRIPTDIR source=lib-log.sh
. "$LIB_DIR/lib-log.sh"
# shellcheck source-path=SCRIPTDIR source=lib-module.sh
. "$LIB_DIR/lib-module.sh"

# refused MESSAGE COMMAND...: succeed if the command fails with this error message
refused()
{
	error_text=$1
	shift
	if "$@" >"$T/refused" 2>&1; then
		echo "it was accepted"
		return 1
	fi
	cat "$T/refused"
	grep -q -F "$error_text" "$T/refused"
}

# run_tap COMMAND...: run a program that prints TAP, and count its tests as ours
run_tap()
{
	"$@" >"$T/tap" 2>&1
	code=$?
	relay_tap <"$T/tap"
	check_is "the test program ran all its planned tests" \
		"$(grep -c '^\(not \)\{0,1\}ok ' "$T/tap")" "$(sed -n 's/^1\.\.//p' "$T/tap")"
	grep -q '^not ok ' "$T/tap" || check_is "the test program exits with status 0" "$code" 0
}

finish()
{
	status=$?
	trap - EXIT
	trap '' INT TERM HUP PIPE
	cleanup
	restore_module
	judge_kernel_log
	if [ "$tap_failed" -ne 0 ]; then
		status=1
		show_logs
	elif [ $status -eq 0 ] && [ "$tap_count" -gt 0 ] && [ "$tap_skipped" -eq "$tap_count" ]; then
		status=$KSFT_SKIP
	fi
	print_plan
	# Remove the test's control group and trace buffer, and what an interrupted test has mounted.
	rmdir "$T/cgroup/$NS" "/sys/kernel/tracing/instances/$NS" 2>/dev/null
	awk -v below="$T/" 'index($2, below) == 1 { print $2 }' /proc/mounts | sort -r |
		xargs -r -n 1 umount -l
	rm -rf "$T"
	exit $status
}
trap finish EXIT
trap 'exit 130' INT TERM HUP PIPE

show_logs()
{
	for log in "$T"/*.log; do
		[ -s "$log" ] || continue
		diag "$(basename "$log"), last lines:"
		tail -n 15 "$log" | sed 's/^/#   /'
	done
}

# skip_rest WHY...: end the test as skipped, because this machine lacks something. Our own VMs have
# everything, so run.sh counts that as a failure.
skip_rest()
{
	skip "${0##*/}" "$*"
	exit $KSFT_SKIP
}

# need PROGRAM...: skip the test if a program is missing. This replaces the function of tap.sh.
need()
{
	local program

	for program; do
		command -v "$program" >/dev/null || skip_rest "there is no program $program"
	done
}

# Print the machine's uptime in milliseconds.
now()
{
	read -r up _ </proc/uptime
	echo "${up%.*}${up#*.}0"
}

# wait_until COMMAND...: repeat it until it succeeds or the deadline passes
wait_until()
{
	within "$WAIT_MAX" "$@"
}

# background LOG COMMAND...: start it and set PID; it is killed when the test ends
background()
{
	log=$1
	shift
	"$@" >>"$T/$log.log" 2>&1 &
	PID=$!
	TEST_PIDS="$TEST_PIDS $PID"
}

alive()
{
	kill -0 "$1" 2>/dev/null
}

gone()
{
	! alive "$1"
}

# end PID [SIGNAL]: signal the process and wait for it
end()
{
	kill -"${2:-TERM}" "$1" 2>/dev/null
	wait_until gone "$1" || kill -KILL "$1" 2>/dev/null
	wait "$1" 2>/dev/null
	return 0
}

cleanup()
{
	for pid in $TEST_PIDS; do
		kill -TERM "$pid" 2>/dev/null
	done
	tries=30
	for pid in $TEST_PIDS; do
		while alive "$pid" && [ $tries -gt 0 ]; do
			sleep 0.1
			tries=$((tries - 1))
		done
		kill -KILL "$pid" 2>/dev/null
		wait "$pid" 2>/dev/null
	done
	for ns in $TEST_NETNS; do
		ip netns del "$ns" 2>/dev/null
	done
	TEST_PIDS=
	TEST_NETNS=
}

# in_ns SUFFIX COMMAND...: run the command in the network namespace $NS$SUFFIX
in_ns()
{
	ns=$NS$1
	shift
	case "$1 ${2-}" in
	'pbftctl trace') ip netns exec "$ns" "$@" ;;
	# Use nsenter, because `ip netns exec` mounts a private /sys, which is slow and which these
	# tools do not need.
	'pbftctl '* | 'pbft-kv '*) nsenter -n"/var/run/netns/$ns" "$@" ;;
	*) ip netns exec "$ns" "$@" ;;
	esac
}

add_netns()
{
	for suffix; do
		ip netns add "$NS$suffix" || bail "no network namespace $NS$suffix"
		TEST_NETNS="$TEST_NETNS $NS$suffix"
		ip -n "$NS$suffix" link set lo up
	done
}

# address I: print the IP address of replica I. The argument c means the clients' host, and s a host
# that does not belong to the cluster.
address()
{
	host=$1
	case $host in
	c) host=100 ;;
	s) host=101 ;;
	esac
	if [ "$FAMILY" = 6 ]; then
		echo "fd00::$((host + 1))"
	else
		echo "10.9.0.$((host + 1))"
	fi
}

# cut_off FROM TO...: drop all packets from one replica to the others
cut_off()
{
	from=$1
	shift
	for to; do
		in_ns "$from" ip route add blackhole "$(address "$to")/32" || return 1
	done
}

# heal: undo cut_off among four replicas
heal()
{
	for from in 0 1 2 3; do
		in_ns $from ip route flush type blackhole
	done
}

# endpoint I [PORT]: print replica I's address and port, as in a cluster file
endpoint()
{
	if [ "$FAMILY" = 6 ]; then
		echo "[$(address "$1")]:${2:-$PORT}"
	else
		echo "$(address "$1"):${2:-$PORT}"
	fi
}

# add_host SUFFIX: create a network namespace with an address, and connect it to the bridge
add_host()
{
	add_netns "$1"
	prefix=24
	nodad=
	[ "$FAMILY" = 6 ] && prefix=64 nodad=nodad
	ip -n "${NS}b" -batch - <<-END || return 1
	link add v$1 type veth peer name eth0 netns $NS$1
	link set v$1 master br0 up
	END
	ip -n "$NS$1" -batch - <<-END
	addr add $(address "$1")/$prefix dev eth0 $nodad
	link set eth0 up
	END
}

# link I up|down: connect or disconnect replica I. Tests restart a replica with its link down to see
# what it knows without help from its peers.
link()
{
	ip -n "$NS$1" link set eth0 "$2"
}

# make_net N: create the bridge, a host for each of N replicas, and one for the clients
make_net()
{
	add_netns b
	ip -n "${NS}b" link add br0 type bridge forward_delay 0
	ip -n "${NS}b" link set br0 up
	i=0
	while [ $i -lt "$1" ]; do
		add_host $i || bail "no host for replica $i"
		i=$((i + 1))
	done
	add_host c || bail "no host for clients"
}

# make_conf N [Key=Value...]: create the cluster file $CONF and the key directory $KEYS, for
# replicas 0..N-1 and the clients $CLIENTS. The cluster has these settings, and otherwise those of
# genconf and init.
# The default Heartbeat is long, so that idle replicas stay at one sequence number long enough to be
# compared. The default StatusInterval limits the cluster to 1000 STATUS messages a second, because
# an overloaded emulator that drops some would trigger retransmissions and never catch up.
make_conf()
{
	BARE_DAEMON=
	count=$1
	shift
	case "$*" in
	*Heartbeat=*) ;;
	*) set -- "$@" "Heartbeat=${HEARTBEAT:-3s}" ;;
	esac
	case "$*" in
	*StatusInterval=*) ;;
	*) [ "$count" -le 10 ] || set -- "$@" "StatusInterval=$((count * (count - 1)))ms" ;;
	esac
	reps=
	i=0
	while [ $i -lt "$count" ]; do
		reps="$reps,$i=$(endpoint $i)"
		i=$((i + 1))
	done
	# genconf copies a setting as it is given, so give it the spelling of pbftctl init.
	for line; do
		shift
		set -- "$@" --set "${line%%=*} = ${line#*=}"
	done
	CONF=$T/$NAME.conf
	KEYS=$T/$NAME.keys
	pbftctl genconf --replica "${reps#,}" --clients "$CLIENTS" --keys "$KEYS" "$@" >"$CONF" ||
		bail "genconf"
}

# plain_conf N [Key=Value...]: the same with the defaults of pbft-cluster(5), and with daemons that get
# neither the cluster file nor the key
plain_conf()
{
	# shellcheck disable=SC2046 # no setting has a space
	make_conf "$@" $(plain_settings "$@")
	BARE_DAEMON=1
}

# Give the cluster file of make_conf an administrator, whose key is $T/admin.
add_admin()
{
	pbftctl genkey "$T/admin" >/dev/null
	pbftctl found -c "$CONF" --admin "$T/admin" "$KEYS"/replica-?.key >"$T/founded" ||
		bail "no founding"
	mv "$T/founded" "$CONF"
}

ask_members() { in_ns c pbftctl "$@" -c "$CONF" -k "$KEYS/client-109.key" --timeout "$WAIT_MAX"; }
has_roles() { ask_members members | grep -q '^cluster version'; }

# submit_change STEP...: let that administrator write, sign and submit a change
submit_change()
{
	pbftctl change -c "$CONF" "$@" >"$T/change" &&
		pbftctl sign "$T/change" -c "$CONF" -k "$T/admin" && ask_members submit "$T/change"
}

# kernel_setconf I [OPTION...]: create and configure the kernel instance of replica I
kernel_setconf()
{
	id=$1
	shift
	in_ns "$id" pbftctl setconf "$NAME" "$CONF" --key "$KEYS/replica-$id.key" "$@"
}

# kernel_up I [OPTION...]: bring up the kernel instance of replica I. Like the replicas below, it has
# a journal only if an option is about that.
kernel_up()
{
	id=$1
	shift
	# shellcheck disable=SC2046 # one option or none
	in_ns "$id" pbftctl up "$NAME" --plaintext $(no_journal "$@") "$@"
}

# run_daemon I COMMAND...: start this pbftd command for kernel replica I, and store its pid in
# DAEMON_I. It gets the cluster file and the key, as from pbft@.service, unless $BARE_DAEMON is set.
run_daemon()
{
	daemon_of=$1
	shift
	# shellcheck disable=SC2046 # one option or none
	[ -n "${BARE_DAEMON-}" ] ||
		set -- "$@" -c "$CONF" -k "$KEYS/replica-$daemon_of.key" $(no_journal "$@")
	background "pbftd-$NAME-$daemon_of" ip netns exec "$NS$daemon_of" "$@" -i "$NAME"
	eval "DAEMON_$daemon_of=$PID"
}

# start_daemon I: start the pbftd of kernel replica I with $PBFTD_OPTIONS
start_daemon()
{
	# shellcheck disable=SC2086 # options without blanks in them
	run_daemon "$1" pbftd --db "$T/$NAME-db$1" ${PBFTD_OPTIONS:-}
}

# crash I [SIGNAL]: kill the daemon and destroy the instance, without an orderly shutdown
crash()
{
	in_ns "$1" pbftctl del "$NAME"
	end "$(daemon_pid "$1")" "${2:-TERM}"
}

# start_user I [OPTION...]: start replica I in userspace, with $PBFTD_OPTIONS
start_user()
{
	id=$1
	shift
	# shellcheck disable=SC2046,SC2086 # options without blanks in them
	set -- ${PBFTD_OPTIONS:-} "$@" $(no_journal ${PBFTD_OPTIONS:-} "$@")
	background "pbftd-$NAME-$id" ip netns exec "$NS$id" \
		pbftd --userspace -c "$CONF" -k "$KEYS/replica-$id.key" --self "$id" \
		--db "$T/$NAME-db$id" --status "$T/$NAME-status$id" "$@"
	eval "DAEMON_$id=$PID"
}

# start_null I [OPTION...]: start an instance with the built-in null service
start_null()
{
	id=$1
	shift
	kernel_setconf "$id" --service null --null-reply 8 && kernel_up "$id" "$@"
}

# start_evil I: start a Byzantine replica with the misbehaviours that $TRAITS lists
start_evil()
{
	background "evil-$1" ip netns exec "$NS$1" evil-replica -c "$CONF" \
		-k "$KEYS/replica-$1.key" -s "$1" -S "$SEED" -t "$TRAITS"
	eval "DAEMON_$1=$PID"
}

daemon_pid()
{
	eval "echo \$DAEMON_$1"
}

# kind I: print the kind of replica I: k, u, n, e or x, as described at the top of this file
kind()
{
	# shellcheck disable=SC2086 # one word for each replica
	set -- "$1" $KINDS
	shift "$(($1 + 1))"
	echo "$1"
}

# start_replica I [--genesis]: start replica I in the way that its kind requires
start_replica()
{
	case $(kind "$1") in
	k) kernel_setconf "$1" && kernel_up "$@" && start_daemon "$1" ;;
	u) start_user "$@" ;;
	n) start_null "$@" ;;
	e) start_evil "$1" ;;
	esac
}

# for_kind KIND COMMAND [ARGUMENT...]: run "COMMAND I ARGUMENT..." for each replica I of this kind
for_kind()
{
	want=$1
	command=$2
	shift 2
	at=0
	for kind in $KINDS; do
		if [ "$kind" = "$want" ] && ! "$command" $at "$@"; then
			bail "replica $at: $command failed"
		fi
		at=$((at + 1))
	done
}

# start_cluster KIND...: start a new cluster, with one of k, u, n, e, x for each replica. The
# slow steps come first, because a replica that waits long for the others starts a view change,
# and is then not active in their view.
start_cluster()
{
	KINDS="$*"
	need pbftctl pbftd pbft-kv
	case " $KINDS " in
	*[kn]*) need_module ;;
	esac
	for_kind k kernel_setconf
	for_kind n kernel_setconf --service null --null-reply 8
	for_kind u start_user --genesis
	for_kind k kernel_up --genesis
	for_kind n kernel_up --genesis
	for_kind k start_daemon
	for_kind e start_evil
	for_kind k wait_field bound = true
	wait_all wait_active
}

# wait_all COMMAND: run "COMMAND I" for each correct replica I, and abort the test if it fails
wait_all()
{
	i=0
	for k in $KINDS; do
		case $k in
		[kun]) "$1" $i || bail "replica $i: $1 failed" ;;
		esac
		i=$((i + 1))
	done
}

# in_kernel I: succeed if this replica is a kernel instance
in_kernel()
{
	case $(kind "$1") in
	[kn]) true ;;
	*) false ;;
	esac
}

# status I: print the status of replica I as JSON, with one value on each line
status()
{
	if in_kernel "$1"; then
		in_ns "$1" pbftctl show "$NAME" --json
	else
		sed 's/[,{}]/\n/g' "$T/$NAME-status$1"
	fi
}

# shows I PATTERN: succeed if the output of pbftctl show for replica I matches the pattern
shows()
{
	in_ns "$1" pbftctl show "$NAME" | grep -q -e "$2"
}

# daemon_logged I PATTERN: succeed if the daemon's log matches
daemon_logged()
{
	grep -q -e "$2" "$T/pbftd-$NAME-$1.log"
}

# wait_reports I CONDITION PATTERN: pbftctl wait must time out with a matching message
wait_reports()
{
	in_ns "$1" pbftctl wait "$NAME" "$2" --timeout 1ms 2>&1 | grep -q -e "timeout.*$3"
}

# values FILE KEY...: print the first value of each key in this saved output of status
values()
{
	shown=$1
	shift
	awk -F '"' -v keys="$*" '
		BEGIN { left = n = split(keys, key, " "); for (i in key) wanted[key[i]] = 1 }
		!($2 in wanted) || ($2 in value) || !/^[ \t]*"[^"]*"[ \t]*:[ \t]*"?[^",]*"?,?[ \t]*$/ { next }
		{
			text = $3 $4
			sub(/^[ \t]*:[ \t]*/, "", text)
			sub(/,[ \t]*$/, "", text)
			value[$2] = text
			if (!--left)
				exit
		}
		END {
			for (i = 1; i <= n; i++)
				if (key[i] in value)
					printf "%s%s", found++ ? " " : "", value[key[i]]
			print ""
		}' "$shown"
}

# fields I KEY...: print these fields from a single status query
fields()
{
	status "$1" >"$T/status" 2>/dev/null || return 1
	shift
	values "$T/status" "$@"
}

# field I KEY: print one field of replica I's status
field()
{
	fields "$1" "$2"
}

# field_is I KEY OPERATOR VALUE: compare a status field of replica I with an operator of test(1), as
# in: field_is 2 h -ge 64
field_is()
{
	value=$(field "$1" "$2")
	[ -n "$value" ] && test "$value" "$3" "$4"
}

# wait_field I KEY OPERATOR VALUE: wait until field_is succeeds with these arguments
wait_field()
{
	wait_until field_is "$@" && return
	diag "replica $1: $2 is $(field "$1" "$2"), wanted $3 $4"
	return 1
}

# wait_kernel I CONDITION...: run pbftctl wait with these conditions on kernel replica I
wait_kernel()
{
	id=$1
	shift
	in_ns "$id" pbftctl wait "$NAME" "$@" --timeout "$WAIT_MAX"
}

wait_active()
{
	if in_kernel "$1"; then
		wait_kernel "$1" --active
	else
		wait_field "$1" pending = false && wait_field "$1" asking = false
	fi
}

wait_voting()
{
	if in_kernel "$1"; then
		wait_kernel "$1" --voting
	else
		wait_field "$1" mute = false && wait_field "$1" asking = false
	fi
}

# wait_view I V: wait until replica I is active in view V or a later one
wait_view()
{
	if in_kernel "$1"; then
		wait_kernel "$1" --view "$2"
	else
		wait_field "$1" view -ge "$2" && wait_field "$1" pending = false
	fi
}

in_a_view()
{
	# shellcheck disable=SC2046 # three words
	set -- $(fields "$1" view primary pending)
	# shellcheck disable=SC2034 # for the tests
	VIEW=${1-} PRIMARY=${2-}
	[ "${3-}" = false ]
}

# find_primary I: set VIEW to replica I's active view, and PRIMARY to its primary. Both come
# from one query, because a busy machine may change views at any time.
find_primary()
{
	wait_until in_a_view "$1"
}

# counter I NAME: print a counter of the instance
counter()
{
	field "$1" "$2"
}

# same SEQ VALUE ID...: succeed if these replicas have the same status field VALUE at the same
# sequence number, which is the field SEQ. The replicas advance between queries, so all samples
# since agree() began are kept. Two replicas agree if they share a sample, agreement is transitive,
# and no two samples may conflict.
same()
{
	keys="$1 $2"
	shift 2
	looks=
	for id; do
		status "$id" >"$T/look-$id" 2>/dev/null &
		looks="$looks $!"
	done
	# shellcheck disable=SC2086 # one word a process
	wait $looks
	for id; do
		# shellcheck disable=SC2086 # two words
		had=$(values "$T/look-$id" $keys)
		[ -n "$had" ] || return 1
		echo "$id $had" >>"$T/had"
	done
	awk '
		!($1 in mind) { mind[$1] = $1 }
		!($2 in value) { value[$2] = $3 "."; holder[$2] = $1 }
		value[$2] != $3 "." { differ = 1 }
		$2 > 0 {
			mine = mind[$1]
			for (id in mind)
				if (mind[id] == mine)
					mind[id] = mind[holder[$2]]
		}
		END {
			for (id in mind)
				minds += !seen[mind[id]]++
			exit minds != 1 || differ
		}' "$T/had"
}

# Succeed if these replicas have the same hash chain of executed batches at the same sequence
# number.
same_head()
{
	same last_exec chain "$@"
}

same_checkpoint()
{
	same checkpoint checkpoint_digest "$@"
}

# shellcheck source-path=SCRIPTDIR source=lib-clients.sh
. "$LIB_DIR/lib-clients.sh"

case $(realpath "$0") in */kselftest/*)
	tap_longest_pause=70
	echo 'KTAP version 1'
	[ "$(id -u)" -eq 0 ] || skip_rest "only root can run this test"
	need dmesg ip nsenter pbftctl
	mark_kernel_log
esac
