#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# run.sh [-l] [NAME...]: check the model of the view change with spin; prints TAP.
# run.sh -x NAME [FLAG...]: print that test's counterexample step by step.
# run.sh -t: list the tests.
#
# -l adds the searches that take many minutes. SPIN and CC name the tools. LIMIT is the time limit
# of one search in seconds (default 1800), and MEM its memory limit in megabytes (default 3500).

set -u
here=$(cd "$(dirname "$0")" && pwd)
model=pbft-vc.pml
SPIN=${SPIN:-spin}
# shellcheck source=selftests/tap.sh
. "${0%/*}/../tap.sh"
CC=${CC:-gcc}
LIMIT=${LIMIT:-1800}
MEM=${MEM:-3500}

# Print the table of tests. Its columns are: name | expected result | model flags | description
#
# The expected result is one of:
#   holds      the search completes without errors
#   agreement  there is a counterexample in which two different batches commit
#   stuck      there is one in which a view change cannot reach a decision
#   invalid    there is one in which a VIEW-CHANGE is invalid
#   same       the search finds as many states as the previous one, and so the same behaviours
tests()
{
	cat <<-'END'
	full|holds|VIEWS=4 LIVE|agreement in views 0 to 3, and a decision is always possible
	interleaved|holds|VIEWS=3 INTERLEAVED|agreement in views 0 to 2, each replica at its own pace
	fine|holds|VIEWS=3 FINE|agreement in views 0 to 2, all choices in states of their own
	explicit|same|VIEWS=3 FINE EXPLICIT|the faulty VIEW-CHANGEs enumerated allow the same as reasoning about them
	ring-2|holds|VIEWS=4 RING=2 LIVE|a ring of 2, which must evict: agreement, and decides in 4 views
	ring-2-stuck|stuck|VIEWS=5 RING=2 LIVE|a ring of 2 is too small: no decision possible
	no-prune|holds|VIEWS=4 NO_PRUNE LIVE|pruning P is not needed for agreement
	mixed-prepares|holds|VIEWS=3 MIXED_PREPARES|PREPAREs of other views counted: agreement holds
	mixed-prepares-stuck|stuck|VIEWS=3 MIXED_PREPARES LIVE|PREPAREs of other views counted: no decision possible
	no-a1|agreement|NO_A1|without A1
	a1-same-view|agreement|A1_SAME_VIEW|A1 that takes another digest of the same view
	no-a2|agreement|NO_A2|without A2
	a2-entries|agreement|A2_ENTRIES|A2 that counts entries, not members
	alt-first|agreement|ALT_FIRST|alt that is the highest view, not the second
	b-weak|agreement|B_WEAK|B with f + 1 instead of q
	u-largest|agreement|VIEWS=4 U_LARGEST|u that is the largest alt, not the (f + 1)-th
	no-null-p|agreement|NO_NULL_P|P without what was prepared as null
	quorum-2|agreement|QUORUM=2|a quorum of 2
	vote-after-vc|agreement|VOTE_AFTER_VC|votes in a view after the VIEW-CHANGE that leaves it
	mixed-commits|agreement|MIXED_COMMITS|COMMITs of other views counted
	no-alt|stuck|VIEWS=4 RING=2 NO_ALT LIVE|a ring of 2, without alt: no decision possible
	evict-p|invalid|VIEWS=4 RING=2 EVICT_P|a ring that evicts P's digest
	losing|holds|VIEWS=3 LOSING LIVE|votes that leave early, and crashes that lose them: agreement, and a decision
	lost-unreported|stuck|LOSING LOST_UNSAID LIVE|VIEW-CHANGEs that do not say so: no decision possible
	lost-wild|agreement|VIEWS=4 LOSING LOST_WILD|lost votes that support claims of any view
	lost-entries|agreement|VIEWS=4 LOSING LOSE_ENTRIES|early votes for what the NEW-VIEW has decided
	end|holds|UP_TO_END LIVE|a number up to an epoch's end, while replicas leave: agreement, and a decision
	end-any-epoch|agreement|UP_TO_END ANY_EPOCH|VIEW-CHANGEs of the next epoch counted
	end-leave-early|stuck|UP_TO_END LEAVE_EARLY LIVE|replicas that leave without a closing: no decision possible
	above|holds|DIGESTS=2 ABOVE_END LIVE|a number above the end, in both epochs: agreement, and a decision
	above-any-epoch|agreement|DIGESTS=2 ABOVE_END ANY_EPOCH|VIEW-CHANGEs of the old epoch counted
	above-keep-pq|invalid|DIGESTS=2 ABOVE_END KEEP_PQ|P and Q taken along into the next epoch
	above-executed|agreement|DIGESTS=2 ABOVE_END EXECUTE_ABOVE|the old epoch executes above its end
	above-begin-again|agreement|DIGESTS=2 ABOVE_END BEGIN_AGAIN|an epoch that has begun begins once more
	END
	[ $long -eq 0 ] || cat <<-'END'
	long-views|holds|VIEWS=5 LIVE|agreement in views 0 to 4, and a decision is always possible
	long-unsorted|holds|VIEWS=4 NO_SORT LIVE|views 0 to 3, each order of replicas and batches for itself
	long-ring|holds|VIEWS=5 LAST_VC RING=3 DIGESTS=4 LIVE|a ring of 3, which must evict: a decision is always possible
	long-ring-2|holds|VIEWS=5 RING=2|a ring of 2, which must evict: agreement in views 0 to 4
	long-losing|holds|VIEWS=4 DIGESTS=2 LOSING LIVE|the same in views 0 to 3, one batch and null
	long-digests|holds|VIEWS=4 DIGESTS=4 LIVE|agreement in views 0 to 3, three batches and null
	long-fine|holds|VIEWS=4 DIGESTS=2 FINE|agreement in views 0 to 3, all choices in states of their own
	long-explicit|same|VIEWS=4 DIGESTS=2 FINE EXPLICIT|the faulty VIEW-CHANGEs enumerated allow the same there
	END
}

# search FLAG...: model-check with these flags, and write the output to $T/out. The search runs in
# $T, because spin and its verifier pan leave files behind.
search()
{
	defs=
	for flag; do
		defs="$defs -D$flag"
	done
	cd "$T" && rm -f pan* ./*.trail
	cp "$here/$model" "$T"
	# shellcheck disable=SC2086 # a list of options without blanks in them
	{
		$SPIN $defs -a $model &&
		$CC "$opt" -w -DSAFETY -DMEMLIM="$MEM" -o pan pan.c &&
		timeout -k 10 "$LIMIT" nice ./pan -m20000
	} >"$T/out" 2>&1
	[ $? -ne 124 ] || echo "not completed in $LIMIT s" >>"$T/out"
}

states()
{
	sed -n 's/^ *\([0-9.e+]*\) states, stored.*/\1/p' "$T/out"
}

finished()
{
	grep -q 'errors: 0$' "$T/out" && grep -q ' states, stored' "$T/out" &&
		! grep -qi 'not completed\|too small\|reached the limit\|out of memory' "$T/out"
}

# Check that the counterexample is the expected one, and not some other error.
violated()
{
	grep 'errors: 1$' "$T/out" >/dev/null &&
		grep "assertion violated $1" "$T/out" >/dev/null
}

came_out()
{
	case $1 in
	holds) finished ;;
	same) finished && [ "$(states)" = "$before" ] ;;
	agreement) violated '((committed==0)' ;;
	stuck) violated '0 ' ;;
	invalid) violated '((mem' ;;
	esac
}

# test_one NAME KIND FLAGS DESCRIPTION: run one line of the table; KIND is its expected result
test_one()
{
	case $2 in
	holds) what=$4 ;;
	same) what=$4 ;;
	*) what="$4: counterexample" ;;
	esac
	if [ "$2" = same ] && [ -z "$before" ]; then
		before=$(of_fine "$1")
	fi
	# Do not optimise the verifier for a quick counterexample, because compiling would take
	# longer than the search.
	case $2 in agreement | invalid) opt=-O0 ;; *) opt=-O2 ;; esac
	# shellcheck disable=SC2086 # a list of flags
	search $3
	came_out "$2"
	ok $? "$1: $what ($(states) states)" "$T/out"
	before=
	finished && before=$(states)
}

# Print the number of states that the test $1 has without the flag EXPLICIT. A test with the
# expected result "same" is compared with that.
of_fine()
{
	# shellcheck disable=SC2046 # a list of flags
	search $(tests | sed -n "s/^$1|[^|]*|\([^|]*\) EXPLICIT|.*/\1/p")
	finished && states
}

show_counterexample()
{
	line=$(tests | grep "^$1|") || {
		echo "run.sh: there is no test $1; see run.sh -t" >&2
		exit 2
	}
	shift
	flags="$(echo "$line" | cut -d '|' -f 3) NO_SORT $*"
	echo "$line" | cut -d '|' -f 4
	# shellcheck disable=SC2086 # a list of flags
	search $flags
	[ -f "$T/$model.trail" ] || {
		echo "no counterexample"
		exit 1
	}
	# shellcheck disable=SC2086 # a list of options without blanks in them
	$SPIN -t -B $defs $model | sed -n 's/^ *\(view .*\)/\1/p; s/^spin: text of //p'
}

long=0
opt=-O2
show=
while getopts hltx: opt; do
	case $opt in
	h) sed -n '3,/^$/s/^# \{0,1\}//p' "$0"; exit 0 ;;
	l) long=1 ;;
	t) long=1; tests | awk -F '|' '{ printf "%-22s %s\n", $1, $4 }'; exit 0 ;;
	x) show=$OPTARG ;;
	*) sed -n '3,/^$/s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
	esac
done
shift $((OPTIND - 1))

need "$SPIN" "$CC"
T=$(mktemp -d "${TMPDIR:-/tmp}/pbft-model.XXXXXX") || exit 1
trap 'rm -rf "$T"' EXIT
trap 'exit 130' INT TERM HUP PIPE
if [ -n "$show" ]; then
	long=1
	show_counterexample "$show" "$@"
	exit 0
fi

before=
[ $# -eq 0 ] || long=1
tests >"$T/tests"
for name; do
	grep -q "^$name|" "$T/tests" || {
		echo "run.sh: there is no test $name; see run.sh -t" >&2
		exit 2
	}
done
while IFS='|' read -r name kind flags what; do
	case " $* " in
	"  " | *" $name "*) test_one "$name" "$kind" "$flags" "$what" </dev/null ;;
	esac
done <"$T/tests"
done_testing
