#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Clients pack their queued operations into one request. Each operation must keep its result, its
# order and its exactly-once execution.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

seed=${SEED:-$(($(date +%s) % 100000 * 1000))}
echo "# SEED=$seed"

# model WORKLOAD OPERATIONS [NUMBER OPERATION]: run pipeline-model, which verifies every result. Set
# $replies to the number of replies that it received, and $reads to its unordered reads.
model()
{
	seed=$((seed + 1)) workload=$1 operations=$2
	shift 2
	"$bin/pipeline-model" cluster.conf keys/client-101.key 101 "$workload" \
		"$operations" "$seed" "$@" >model.out || return
	read -r replies reads <model.out
}

# packs WORKLOAD: succeed if the client packs its operations. It then gets fewer replies than
# operations, instead of at least two for each. A wrong result aborts the test.
packs()
{
	model "$1" 3000 || bail "a result is wrong"
	[ "$replies" -lt 3000 ]
}

new()
{
	stop_all
	rm -rf db.? j.? keys status.?
	new_cluster
}

run()
{
	start "$@" --journal "j.$1" --journal-size 16M
	echo "$pid" >"pid.$1"
}

end()
{
	kill "-$1" "$(cat "pid.$2")"
	within 60 gone "$(cat "pid.$2")" || bail "replica $2 does not end"
}

no_divergence() { ! grep -i -e diverge -e differ -e damage log.?; }

survives_primary()
{
	from=$(field 1 last_exec)
	model store 20000 &
	load=$!
	within 120 at_least 1 last_exec $((from + 5)) && end KILL "$(field 1 primary)"
	wait "$load"
}

for options in '' '--service mvcc --tentative'; do
	new
	# shellcheck disable=SC2086 # several words
	for n in 0 1 2 3; do run $n --genesis $options; done
	all_ready
	check "ordered operations are packed${options:+ with $options}" within 120 packs store
	check "each packed operation is counted as an operation" within 60 at_least 0 ops 2000
	check "reads are packed" within 120 packs reads
	check "packed reads are answered without ordering" [ "$reads" -gt 0 ]
	caught_up
	check "results stay right when the primary is killed" survives_primary
	check "no replica reports a divergence after packed operations" no_divergence
done

# ---- an external service that crashes at one operation of a packed request

sed 's/^        name, at.*/&\n        assert name != b"bomb"/' \
	"$USER_TEST/Documentation/examples/counter.py" >bomb.py
chmod +x bomb.py
run_counters() { for n in 0 1 2 3; do run $n --service exec:./bomb.py --service-time 2min "$@"; done; }
skip_option() { sed -n 's/.*start each with \(--skip [0-9.]*\)$/\1/p' log.? | sort -u; }
is_named() { [ -n "$(skip_option)" ]; }

new
run_counters --genesis
all_ready
check "an external service executes packed operations" within 120 packs counter
model counter 2000 1000 bomb &
load=$!
check "the log names the packed operation that crashes the service" within 120 is_named
skip=$(skip_option)
for n in 0 1 2 3; do end KILL $n 2>/dev/null; done
# shellcheck disable=SC2086 # two words
run_counters $skip
check "with $skip only the crashing operation is refused" wait "$load"
done_testing
