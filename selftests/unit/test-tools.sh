#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests of the test tools: once.py repeats a test when its inputs have changed, corpus.sh adds
# an input to an archive, and layers.py finds calls to a higher layer.
top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
n=0 bad=0
unset ALL
export PASSED="$dir/passed"

check()
{
	what=$1
	shift
	n=$((n + 1))
	if "$@"; then
		echo "ok $n - $what"
	else
		echo "not ok $n - $what"
		bad=1
	fi
}

# ran NUMBER: call once.py again, and succeed if it has now run the test NUMBER times in total
ran()
{
	"$top/scripts/once.py" name "$dir/test" >"$dir/out"
	status=$?
	[ "$(cat "$dir/runs")" = "$1" ]
}

cat >"$dir/test" <<-END
	#!/bin/sh
	[ "\$1" != -i ] || { echo "$dir/input"; exit 0; }
	echo \$((\$(cat "$dir/runs") + 1)) >"$dir/runs"
	cat "$dir/input"
	! grep -q ^not "$dir/input"
END
chmod +x "$dir/test"
echo 0 >"$dir/runs"
echo 'ok 1 - first' >"$dir/input"
check "a test runs" ran 1
check "and not again: it has passed" ran 1
check "which counts as skipped" grep -q '^ok 1 .*# SKIP ' "$dir/out"
ALL=1 "$top/scripts/once.py" name "$dir/test" >/dev/null
check "ALL=1 repeats it" [ "$(cat "$dir/runs")" = 2 ]
echo 'not ok 1 - second' >"$dir/input"
check "another input: it runs" ran 3
check "and fails" [ "$status" -ne 0 ]
check "so it runs again" ran 4
echo 'ok 1 - third # SKIP no tool' >"$dir/input"
ran 5
check "what was skipped has not passed" ran 6

mkdir -p "$dir/fuzz/corpus"
cp "$top/selftests/fuzz/corpus.sh" "$dir/fuzz"
: >"$dir/fuzz/fuzz-kv.c"
export B="$dir/build"
corpus()
{
	"$dir/fuzz/corpus.sh" "$@"
}
echo one >"$dir/one"
echo two >"$dir/two"
corpus add kv "$dir/one"
cp "$dir/fuzz/corpus/kv.tar.xz" "$dir/first"
corpus add kv "$dir/two"
check "inputs are added to a corpus" \
	[ "$(cat "$(corpus dir kv)"/* | sort | tr '\n' ' ')" = 'one two ' ]
corpus pack kv "$(dirname "$dir/one")/none" 2>/dev/null
corpus add kv "$dir/one"
check "the same inputs make the same archive" cmp -s "$dir/first" "$dir/fuzz/corpus/kv.tar.xz"

mkdir "$dir/tree"
cp -r "$top/kmod" "$top/userspace" "$top/scripts" "$dir/tree"
# shellcheck disable=SC2317 # called by check()
finds() { ! "$top/scripts/layers.py" "$dir/tree" >"$dir/out" && grep -q "$1" "$dir/out"; }
echo 'void pbft_new(void) { pbft_run_triggers(0); }' >>"$dir/tree/kmod/core/state/log.c"
echo '#include "pbftd/daemon.h"' >>"$dir/tree/userspace/store/page.c"
mkdir "$dir/tree/kmod/new" && : >"$dir/tree/kmod/new/new.c"
check "layers.py finds a call of a higher layer" finds 'log.c:[0-9]*: uses pbft_run_triggers'
check "and an include of one" grep -q 'page.c:[0-9]*: includes pbftd/daemon.h' "$dir/out"
check "and a call cycle" grep -q '^not ok .* no call cycle' "$dir/out"
check "and a directory that the list lacks" grep -qx '# kmod/new' "$dir/out"
echo "1..$n"
exit $bad
