#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A primary that is slow, but never as slow as Timeout, is replaced, and leases expire.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

# inject I [FIELD=NUMBER...]: give replica I these faults of selftests/torture/inject.h, and no others
inject()
{
	file=inject.$1
	shift
	python3 -B "$USER_TEST/selftests/torture/torturelib/injector.py" "$file" "$@"
}

others() { printf '%s\n' 0 1 2 3 | grep -vx "$slow"; }
is_replaced() { [ "$(field $(((slow + 2) % 4)) primary)" -ne "$slow" ] 2>/dev/null; }
take_lock() { kv 100 put lock held --lease "$(kv 100 lease grant 2)"; }
has_expired() { kv 100 get lock >/dev/null 2>&1; [ $? = 1 ]; }

doctor_reports()
{
	"$bin/pbftctl" doctor "./db.$(((slow + 2) % 4))" --time 1 | tr -s ' \n' ' ' |
		grep -q 'slow proposer'
}

is_reported()
{
	for r in $(others); do
		grep 'slow proposer' "log.$r" | grep -qw "replica $slow" &&
			at_least "$r" slow_proposers 1 && return
	done
	return 1
}

# After SIGTERM, the load would wait for replicas that have stopped.
stop_load() { [ -z "$load" ] || kill -9 "$load"; load=''; }

start_cluster()
{
	stop_load
	stop_all
	rm -rf db.? journal.? status.? keys
	new_cluster Window=64 CheckpointInterval=32 "Timeout=${timeout}s"
	for r in 0 1 2 3; do
		inject "$r"
		LD_PRELOAD=$USER_TEST/build/bin/torture-inject.so TORTURE_CONTROL=inject.$r \
			start "$r" --genesis --service mvcc --no-offload --journal "journal.$r" --journal-size 64M
	done
	all_ready
	kv 100 put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
	caught_up
	"$bin/pbft-bench" -c cluster.conf -k keys/client-101.key -w put --rate 20 -s 3600 >load 2>&1 &
	load=$!
	pids="$pids $load"
}

# replace_slow FIELD [FAULT]: delay the primary by 0.4 Timeout, until it is replaced as a slow
# proposer. On a busy machine the view-change timer may come first, or the other replicas may be as
# slow. That proves nothing, so try again with longer times.
replace_slow()
{
	for timeout in 2 4 8 16; do
		start_cluster
		slow=$(field 1 primary)
		inject "$slow" "$1=$((400 * timeout))" ${2:+"$2"}
		within $((20 + 4 * timeout)) is_replaced && within 10 is_reported &&
			within 20 doctor_reports && return
		inject "$slow"
		tap_retries=$((tap_retries + 1))
	done
	return 1
}

test_fault()
{
	check "a primary $1 is replaced, and the log, a counter and doctor say why" \
		replace_slow "$2" ${3:+"$3"}
	within 120 take_lock || bail "no key can be attached to a lease"
	check "a lease expires while the fault lasts" within 240 has_expired
	inject "$slow"
}

load=''
test_fault "with a slow disk" flush_ms
test_fault "that takes up requests later and later" intake_ms intake_grows=1
stop_load
done_testing
