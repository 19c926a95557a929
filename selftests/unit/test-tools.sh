#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests of the test tools: retry reports its repetitions, corpus.sh adds an input to an archive,
# and layers.py finds calls to a higher layer. Then three rules of the tree.
top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
# shellcheck source=selftests/tap.sh
. "${0%/*}/../tap.sh"

# shellcheck disable=SC2317 # called by retry()
third_time() { echo >>"$dir/attempts" && [ "$(wc -l <"$dir/attempts")" -ge 3 ]; }
check_is "a test that retries says so, and the next one does not" \
	"$(tap_log=$dir/log; check first retry 60 third_time; check second retry 60 true)" \
	"$(printf '# retried 2 times: first\nok 1 - first\nok 2 - second')"

mkdir -p "$dir/fuzz/corpus" "$dir/fuzz/targets"
cp "$top/selftests/fuzz/corpus.sh" "$dir/fuzz"
: >"$dir/fuzz/targets/fuzz-kv.c"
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
tests=$dir/tree/selftests/user
mkdir -p "$tests/full" "$tests/other" && : >"$tests/other/1.sh"
for i in $(seq 26); do touch "$tests/full/$i.c" "$tests/full/$i.sh"; done
check "layers.py finds a call of a higher layer" finds 'log.c:[0-9]*: uses pbft_run_triggers'
check "layers.py finds an include of a higher layer" \
	grep -q 'page.c:[0-9]*: includes pbftd/daemon.h' "$dir/out"
check "layers.py finds a call cycle" grep -q '^not ok .* no call cycle' "$dir/out"
check "layers.py finds a directory that is not in its list" grep -qx '# kmod/new' "$dir/out"
check "layers.py finds too many C files among the tests" grep -q '^not ok .* C files' "$dir/out"
check "layers.py finds too many shell tests" grep -q '^not ok .* shell tests' "$dir/out"
check "layers.py finds two tests with one name" grep -qx '# selftests/user/other/1.sh' "$dir/out"

in_top() { MAKEFLAGS='' make -s -C "$top" "$@"; }
check_is "make help and make help-all describe each phony target once" \
	"$(in_top help help-all | awk '/^ / { print $1 }' | sort)" \
	"$(in_top -pq FORCE | sed -n 's/^\.PHONY: //p' | xargs -n 1 | grep -vx FORCE | sort)"
# The exceptions run in guests that lack the file.
check_is "only tap.sh prints test results in shell" \
	"$(cd "$top" && grep -rlE '^#!.*sh$|shellcheck shell' scripts selftests --exclude-dir=guest |
		xargs grep -lE "(echo|printf) +['\"]?(not )?ok[ '\"][^>]*$")" selftests/tap.sh

# Print the scripts that neither a makefile nor another script names, and that no runner finds.
unused_scripts()
{
	cd "$top" && grep -rlE '^#!/' scripts selftests --exclude='*.xz' --exclude-dir=debian |
		grep -vE '^selftests/((user|kselftest)/[^/]*|unit|alerts)/[^/]*\.sh$' | while read -r script; do
		name=${script##*/}
		case $script in selftests/etcd/*) name=${name%.sh} ;; esac
		grep -rF -e "$name" Makefile .ci scripts selftests userspace/*/build.mk -I --exclude='README*' |
			grep -v "^$script:" | grep -qvE '^[^:]*:[[:space:]]*#' || echo "$script"
	done
}
check_is "each script is run by a make target, a step or another script" "$(unused_scripts)" ''
done_testing
