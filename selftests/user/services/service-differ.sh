#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# One replica of a counter diverges at one of several operations, either in its state or only in
# its result. Its log must name the operation and the key.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

skip_without python3
counter=$USER_TEST/Documentation/examples/counter.py

# count N: increment the counter N times.
count()
{
	n=0
	while [ $n -lt "$1" ]; do
		n=$((n + 1))
		kv 100 call visits >out 2>err || bail "no answer: $(cat err)"
	done
}

# logs TEXT: send some operations, and succeed if replica 3's log contains TEXT. The operations are
# needed because a divergence is detected only at a checkpoint.
logs()
{
	count 4
	# Let no replica run ahead, because the search for the operation that diverged covers only
	# the last checkpoint interval.
	caught_up
	grep -q "$1" log.3
}

erase_all() { stop_all; rm -rf db.* journal.* status.*; }

sed 's/+ 1)/+ 1 + (name == b"odd"))/' "$counter" >value.py
sed 's/count]/count + (b"!" if name == b"odd" else b"")]/' "$counter" >answer.py
chmod +x value.py answer.py
new_cluster
for wrong in value answer; do
	for i in 0 1 2; do start $i --genesis --service "exec:$counter" --service-time 2min --journal journal.$i --journal-size 16M; done
	start 3 --genesis --service exec:./$wrong.py --service-time 2min --journal journal.3 --journal-size 16M
	count 9
	caught_up
	for client in 101 102; do
		kv $client call odd >out 2>err || bail "no answer: $(cat err)"
	done
	caught_up
	check "the first operation with another $wrong is named" within 120 logs \
		'operation 1 of batch [0-9]*, client 101: the result or the writes differ from those on the other replicas; the operation is in db.3/evidence'
	check "that file has the operation" grep -q 'operation 1 of batch [0-9]* is "odd"' db.3/evidence
	if [ $wrong = value ]; then
		check "the key that differs is named" \
			within 60 grep -q \
			'key "odd" is "[34]" on this replica and "[12]" on the others$' db.3/evidence
	fi
	! grep odd log.3 && [ "$(stat -c %a db.3/evidence)" = 600 ]
	ok $? "the log quotes neither, and the file is private"
	! grep -q 'this replica diverged at operation' log.0 log.1 log.2
	ok $? "the correct replicas log no divergence"
	erase_all
done
done_testing
