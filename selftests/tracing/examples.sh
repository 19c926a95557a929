#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Run the perf and bpftrace examples of tracing.rst verbatim, on a cluster under load.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../lib.sh"

# example N PATTERN: run the Nth block of commands in the section "perf and bpftrace", and check
# that its output matches the pattern
example()
{
	awk -v want="$1" '
		/^===/ { inside = title == "perf and bpftrace" }
		{ title = $0 }
		inside && /^    / { n += !within; if (n == want) print }
		{ within = /^    / }' "$(dirname "$0")/../../Documentation/operate/tracing.rst" >"$T/example"
	(cd "$T" && sh -e example) >"$T/out" 2>&1 && grep -q "$2" "$T/out"
	ok $? "example $1"
	diag "$(head -n 25 "$T/out")"
}

need perf bpftrace
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s
start_cluster k k k k
start_bench load 100 -s 3600
example 1 '[1-9][0-9]* *pbft:pbft_commit'
example 2 'r\[0\] executed seq='
example 3 '|@@@'
example 4 '^@commits\[[0-3]\]: [1-9]'
