# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# The library of the tests below this directory, which use the tools on a cluster of four userspace
# replicas. A test sources it first, and then runs in an empty directory and, if the machine
# allows it, in its own network namespace, so that tests can run in parallel. It includes tap.sh.
#
# PBFT_BIN overrides the directory of the tools, build/bin.

if [ -z "${USER_TEST-}" ]; then
	# The top of the tree is two or three directories above the script that sources this file.
	USER_TEST=$(cd "${0%/*}/../.." && pwd) || exit 1
	[ -f "$USER_TEST/selftests/user/lib.sh" ] || USER_TEST=${USER_TEST%/*}
	export USER_TEST
	if unshare -rn ip link set lo up 2>/dev/null; then
		exec unshare -rn sh -c 'ip link set lo up; exec sh "$@"' sh "$0" "$@"
	fi
fi

# shellcheck source=selftests/tap.sh
. "$USER_TEST/selftests/tap.sh"
# shellcheck source=selftests/settings.sh
. "$USER_TEST/selftests/settings.sh"
bin=$(cd "${PBFT_BIN:-$USER_TEST/build/bin}" && pwd) || exit 1
# shellcheck disable=SC2034 # for the tests
wrong_clock=$USER_TEST/build/bin/wrong-clock.so
# shellcheck disable=SC2034 # the highest cluster version, which a new cluster reaches
top_version=$(sed -n 's/^#define PBFT_CLUSTER_VERSION_MAX //p' \
	"$USER_TEST/userspace/lib/ops/cluster_versions.h" 2>/dev/null)
pids='' port=$((10000 + $$ % 5000 * 4))
dir=$(mktemp -d) || exit 1

finish()
{
	for pid in $pids; do gone "$pid" || kill "$pid"; done 2>/dev/null
	for pid in $pids; do within 10 gone "$pid" || kill -9 "$pid"; done 2>/dev/null
	cd / && rm -rf "$dir"
}
trap finish EXIT
trap 'exit 1' HUP INT PIPE TERM
cd "$dir" || exit 1

# Succeed if the process has exited, even if it is a zombie, or if its pid now belongs to
# another test.
gone()
{
	stat=$(sed 's/.*) //' "/proc/$1/stat" 2>/dev/null)
	case "$stat " in
	' ') return 0 ;;
	Z*) [ "$(echo "$stat" | cut -d ' ' -f 18)" -le 1 ]; return ;;	# its other threads
	?" $$ "*) return 1 ;;
	esac
	case " $pids " in *" $1 "*) ;; *) return 1 ;; esac
}

# new_cluster [KEY=VALUE...]: create cluster.conf, and keys/ for four replicas and the clients
# $client_ids, by default 100 to 103. The cluster has these settings, and otherwise those of genconf
# and init. Unlike the one of libjoined.sh, it has no administrators.
new_cluster()
{
	[ $# -gt 0 ] || set -- Window=16 CheckpointInterval=8
	settings=''
	for s; do settings="$settings --set $s"; done
	replicas=0=127.0.0.1:$port,1=127.0.0.1:$((port + 1)),2=127.0.0.1:$((port + 2)),3=127.0.0.1:$((port + 3))
	# shellcheck disable=SC2086 # no setting has a space
	"$bin/pbftctl" genconf --replica "$replicas" --clients "${client_ids:-100-103}" $settings \
		--keys keys >cluster.conf || bail "genconf failed"
}

# plain_cluster [KEY=VALUE...]: the same with the defaults of pbft-cluster(5)
plain_cluster()
{
	[ $# -gt 0 ] || set -- Window=16 CheckpointInterval=8
	# shellcheck disable=SC2046 # no setting has a space
	new_cluster "$@" $(plain_settings "$@")
}

# start I [OPTION...]: start replica I with the cluster file $conf and the program $pbftd, logging
# to log.I, and set $pid. It has a journal only if an option is about that.
start()
{
	i=$1
	shift
	: >"log.$i"	# empty the old log now, because the new process may be slow to do so
	# shellcheck disable=SC2046 # one option or none
	"$bin/${pbftd:-pbftd}" --userspace -c "${conf:-cluster.conf}" -k "keys/replica-$i.key" --self "$i" \
		--db "db.$i" --status "status.$i" $(no_journal "$@") "$@" >"log.$i" 2>&1 &
	pid=$!
	pids="$pids $pid"
}

# build_release RELEASE [PROGRAM...]: set $old to a directory with pbftd and these programs of that
# release, and $old_version to its version, or fail if the tree has no history. RELEASE is a version
# in selftests/released/releases, or "previous". Tests share one build.
build_release()
{
	commit=$("$USER_TEST/selftests/released/lookup" "$1") || bail "release $1 is unknown"
	old_version=${commit% *} commit=${commit#* }
	shift
	git -c safe.directory='*' -C "$USER_TEST" cat-file -e "$commit:" 2>/dev/null || return
	old=$USER_TEST/build/release-$commit/build/bin
	# shellcheck disable=SC2046 # one word a program
	RELEASE=$commit "$USER_TEST/scripts/build-release" "${old%/build/bin}" OPT=-O0 \
		$(printf 'build/bin/%s ' pbftd "$@") >make.log 2>&1 ||
		bail "release $old_version cannot be built: $(tail -n 1 make.log)"
}

# start_all [OPTION...]: start four new replicas, and wait until they have answered an operation
start_all()
{
	for i in 0 1 2 3; do start $i --genesis "$@"; done
	kv 100 put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
}

# stop_all: shut down all started processes in an orderly way
stop_all()
{
	for p in $pids; do gone "$p" || kill "$p"; done
	for p in $pids; do within 60 gone "$p" || bail "a replica does not end"; done
	pids=''
}

# kv CLIENT ARGUMENT...: run pbft-kv as this client, with a timeout of $seconds
kv()
{
	id=$1
	shift
	"$bin/pbft-kv" -c "${client_conf:-cluster.conf}" -i "$id" -k "keys/client-$id.key" \
		-t "${seconds:-120}" "$@"
}

# exits STATUS PATTERN COMMAND...: succeed if the command exits with this status, and its standard
# error, which goes to the file err, matches the pattern
exits()
{
	want=$1 words=$2
	shift 2
	"$@" 2>err
	got=$?
	[ $got = "$want" ] && grep -q -e "$words" err && return 0
	diag "status $got, wanted $want: $(head -n 1 err)"
	return 1
}

# check_memory NAME COMMAND...: check, for a bound on memory that a sanitizer's own would exceed
check_memory()
{
	if [ -n "${SANITIZER-}" ]; then skip "$1" "a sanitizer needs more memory"; else check "$@"; fi
}

# field I NAME: print a field of replica I's status
field()
{
	sed -n "s/^ *\"$2\": \"*\([^\",]*\).*/\1/p" "status.$1" 2>/dev/null | head -n 1
}

# at_least I NAME NUMBER: succeed if this field of replica I's status is at least NUMBER
at_least()
{
	[ "$(field "$1" "$2")" -ge "$3" ] 2>/dev/null
}

# same_checkpoint: succeed if all four replicas report the same checkpoint, with the same digest
same_checkpoint()
{
	for i in 1 2 3; do
		[ "$(field 0 checkpoint) $(field 0 checkpoint_digest)" = \
			"$(field "$i" checkpoint) $(field "$i" checkpoint_digest)" ] || return 1
	done
}

# all_ready: wait until all four replicas have started and vote. A client's answer does not show
# that, because it needs only three.
all_ready()
{
	for i in 0 1 2 3; do
		within 120 grep -qw ready "log.$i" || bail "replica $i is not ready: $(tail -n 1 "log.$i")"
	done
}

# caught_up: wait until all four replicas have executed every acknowledged operation. The target
# batch is read from fresh status files, because heartbeats are batches too, and so it cannot be
# computed from the number of operations.
caught_up()
{
	rm -f status.0 status.1 status.2 status.3
	for i in 0 1 2 3; do
		within 60 [ -s "status.$i" ] || bail "replica $i writes no status"
	done
	all_have "$(for i in 0 1 2 3; do field $i last_exec; done | sort -n | tail -n 1)"
}

# all_have N: wait until all four replicas have executed N batches
all_have()
{
	for i in 0 1 2 3; do
		within 60 at_least $i last_exec "$1" || bail "replica $i does not follow"
	done
}
