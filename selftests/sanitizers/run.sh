#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# run.sh address|thread COMMAND...: run a test on the programs of `make sanitize-address` or `make
# sanitize-thread`. It fails if any of its processes reports an error, whatever became of that
# process's output and exit status. The test finds the first argument in $SANITIZER.
top=$(cd "${0%/*}/../.." && pwd) || exit 1
# shellcheck source=selftests/tap.sh
. "$top/selftests/tap.sh"

SANITIZER=${1:?usage: run.sh address|thread COMMAND...}
shift
PBFT_BIN=$(cd "$top" && cd "${B:-build}/sanitize/$SANITIZER/bin" && pwd) || exit 1
reports=$(mktemp -d) || exit 1
trap 'rm -rf "$reports"' EXIT
trap 'exit 1' HUP INT TERM
# Some tests run programs as another user.
chmod 1777 "$reports"

# Each process writes its reports to a file of its own. Tests of oversized input expect NULL from
# malloc(). Returning memory to the system reads the clock inside malloc(), where a preloaded
# clock_gettime() may deadlock. The search for leaks needs ptrace, which containers may forbid.
common=log_path=$reports/report:allocator_may_return_null=1:allocator_release_to_os_interval_ms=-1
export SANITIZER PBFT_BIN PBFTCTL="$PBFT_BIN/pbftctl" \
	ASAN_OPTIONS="$common:detect_leaks=0" \
	UBSAN_OPTIONS="$common:print_stacktrace=1:print_summary=1" \
	TSAN_OPTIONS="$common:atexit_sleep_ms=0"
# gcc's ThreadSanitizer cannot start if addresses are randomized by more than 28 bits.
[ "$SANITIZER" != thread ] || set -- setarch -R "$@"

"$@"
status=$?
[ -n "$(ls "$reports")" ] || exit $status
cat "$reports"/* | sed 's/^/# /'
ok 1 "a sanitizer reports: $(cat "$reports"/* | grep -m 1 '^SUMMARY' || cat "$reports"/* | head -n 1)"
done_testing
