#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# run.sh [-t SECONDS] [-j JOBS] [-c] [TARGET...]: fuzz all targets, or those named.
#
# Each target first replays its regression inputs (regress/TARGET) and its corpus (corpus.sh), and
# then searches for new inputs for SECONDS (default 60; 0 only replays). Inputs that reach new code
# are kept in $B/fuzz/work/TARGET, and seed the next run. An input that fails is kept in
# $B/fuzz/artifacts, and the command that replays it is printed. Prints TAP.
#
#   -j   the number of targets to run at a time (default 1)
#   -c   afterwards replace the corpus with a small set of inputs that has the coverage of
#        the corpus and the work directory together

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=selftests/tap.sh
. "$here/../tap.sh"
B=${B:-$here/../../build}
seconds=60
jobs=1
keep=
CORPUS_FILES=150	# the maximum number of inputs in a committed corpus
HANGS=300		# seconds after which one input counts as hung, even on a busy machine

usage()
{
	sed -n '3,/^$/s/^# \{0,1\}//p' "$0"
}

# longest TARGET: print the maximum length of an input. The signed snapshot in the corpus has 25 KB.
longest() { [ "$1" = proof ] && echo 32768 || echo 2048; }

list()
{
	for path in "$here"/targets/fuzz-*.c; do
		basename "$path" .c | sed 's/^fuzz-//'
	done
}

while getopts hcj:t: opt; do
	case $opt in
	h) usage; exit 0 ;;
	c) keep=yes ;;
	j) jobs=$OPTARG ;;
	t) seconds=$OPTARG ;;
	*) usage >&2; exit 2 ;;
	esac
done
shift $((OPTIND - 1))
# shellcheck disable=SC2046 # one word a target
[ $# -gt 0 ] || set -- $(list)

case $seconds in
'' | *[!0-9]*)
	echo "run.sh: '$seconds' is not a number of seconds" >&2
	exit 2
	;;
esac

case $jobs in
'' | *[!0-9]* | 0)
	echo "run.sh: '$jobs' is not a number of jobs" >&2
	exit 2
	;;
esac

tmp=$(mktemp -d /dev/shm/pbft-fuzz.XXXXXX 2>/dev/null) ||
	tmp=$(mktemp -d "${TMPDIR:-/tmp}/pbft-fuzz.XXXXXX") || exit 1
trap 'rm -rf "$tmp"' EXIT
trap 'kill $workers 2>/dev/null; exit 130' INT TERM HUP
workers=
# fuzz-db creates its database in TMPDIR.
export TMPDIR="$tmp"
export ASAN_OPTIONS="quarantine_size_mb=16:allocator_may_return_null=1${ASAN_OPTIONS:+:$ASAN_OPTIONS}"
export UBSAN_OPTIONS="print_stacktrace=1${UBSAN_OPTIONS:+:$UBSAN_OPTIONS}"

# Print the failed target's output, and the command that reproduces the failure.
explain()
{
	grep -E -m 12 ': runtime error: |fuzz-.*: |\.c:[0-9]+: |ERROR: |SUMMARY: |^    #[0-9]+ .*(selftests|kmod|userspace)/' \
		"$tmp/log-$1" | sed 's/^/# /'
	find "$artifacts" -name "$1-*" -newer "$tmp/began-$1" |
		sed "s,^,# replay: FUZZ_TRACE=1 $prog ,"
}

# replay TARGET DIR WHAT: run each input in DIR separately, to identify the one that fails
replay()
{
	count=0
	failed=0
	for file in "$2"/*; do
		[ -f "$file" ] || continue
		count=$((count + 1))
		nice -n 10 timeout --foreground $((HANGS + 60)) "$prog" -timeout="$HANGS" "$file" >"$tmp/log-$1" 2>&1 && continue
		failed=$((failed + 1))
		echo "# $file fails"
		echo "# replay: FUZZ_TRACE=1 $prog $file"
		explain "$1"
	done
	[ "$count" -gt 0 ] || return 0
	ok "$failed" "$1: $count $3"
}

# Replay a whole directory in one process, which is much faster if nothing fails.
replay_all()
{
	[ -d "$2" ] || return 0
	count=$(find "$2" -type f | wc -l)
	if nice -n 10 timeout --foreground 1800 "$prog" -runs=0 -timeout="$HANGS" "$2" >"$tmp/log-$1" 2>&1; then
		ok 0 "$1: $count inputs of the corpus"
	else
		replay "$1" "$2" "inputs of the corpus"
	fi
}

search()
{
	: >"$tmp/began-$1"
	# Allow long inputs from the start for the slow targets. libFuzzer would otherwise keep
	# their inputs short for hours.
	case $1 in
	db | xfer | changes | step) long=-len_control=0 ;;
	*) long= ;;
	esac
	nice -n 10 timeout --foreground $((seconds + 600)) "$prog" -max_total_time="$seconds" -timeout="$HANGS" \
		-rss_limit_mb=2048 -max_len="$(longest "$1")" -print_final_stats=1 -verbosity=0 \
		-report_slow_units=20 -artifact_prefix="$artifacts/$1-" $long "$work" \
		${corpus:+"$corpus"} >"$tmp/log-$1" 2>&1
	status=$?
	runs=$(sed -n 's/^stat::number_of_executed_units: *//p' "$tmp/log-$1")
	ok $status "$1: $seconds s, ${runs:-no} runs"
	[ $status -ne 124 ] || echo "# not done $((seconds + 600)) s after it began"
	[ $status -eq 0 ] || explain "$1"
}

# Reduce the corpus to a minimal set by coverage, and further if that is still too large.
distil()
{
	rm -rf "$tmp/min-$1"
	mkdir -p "$tmp/min-$1" "$tmp/keep-$1"
	nice -n 10 timeout --foreground 1800 "$prog" -merge=1 -max_len="$(longest "$1")" -timeout="$HANGS" "$tmp/min-$1" \
		${corpus:+"$corpus"} "$work" >"$tmp/log-$1" 2>&1 || {
		ok 1 "$1: the corpus can be distilled"
		explain "$1"
		return
	}
	find "$tmp/min-$1" -type f -printf '%s %f\n' | spread "$CORPUS_FILES" |
		while read -r name; do
			cp "$tmp/min-$1/$name" "$tmp/keep-$1"
		done
	"$here/corpus.sh" pack "$1" "$tmp/keep-$1"
	ok $? "$1: $(find "$tmp/keep-$1" -type f | wc -l) inputs kept as corpus"
}

# From "SIZE NAME" lines, select N names that are spread evenly over the sizes.
spread()
{
	sort -n | awk -v n="$1" '
		{ name[NR] = $2 }
		END {
			step = NR > n ? NR / n : 1
			for (i = 1; i <= NR; i += step)
				print name[int(i)]
		}'
}

artifacts=$B/fuzz/artifacts
mkdir -p "$artifacts"

run_target()
{
	prog=$B/fuzz/bin/fuzz-$1
	work=$B/fuzz/work/$1
	if [ ! -x "$prog" ]; then
		ok 1 "$1: there is no $prog; run 'make fuzz-build'"
		return
	fi
	mkdir -p "$work"
	: >"$tmp/began-$1"
	replay "$1" "$here/regress/$1" "inputs that failed once"
	corpus=$("$here/corpus.sh" dir "$1") || ok 1 "$1: its corpus can be unpacked"
	replay_all "$1" "$corpus"
	[ "$seconds" -eq 0 ] || search "$1"
	[ -z "$keep" ] || distil "$1"
}

# worker FIRST TARGET...: run this worker's share of the targets: those with the indexes FIRST,
# FIRST + $jobs, and so on
worker()
{
	turn=$1
	shift
	for target; do
		[ "$turn" -ne 0 ] || {
			run_target "$target" >"$tmp/part-$target"
			mv "$tmp/part-$target" "$tmp/out-$target"
		}
		turn=$(((turn + jobs - 1) % jobs))
	done
}

first=0
while [ "$first" -lt "$jobs" ]; do
	worker "$first" "$@" &
	workers="$workers $!"
	first=$((first + 1))
done
for pid in $workers; do
	wait "$pid"
done
for target; do
	if [ -e "$tmp/out-$target" ]; then
		relay_tap <"$tmp/out-$target"
	else
		ok 1 "$target: its worker has ended early"
	fi
done
[ "$tap_count" -gt 0 ] || bail "nothing was tested"
done_testing
