#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests pbft-service-check with one small service for each kind of nondeterminism. The input of
# a counter service is recorded once, and each of them executes it.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

skip_without python3
counter=$USER_TEST/Documentation/examples/counter.py

# run [OPTION...]: start four replicas with the counter service. Replica 0 records the service's
# input in the file "record".
run()
{
	for i in 0 1 2 3; do
		[ $i -ne 0 ] || set -- --record record "$@"
		[ $i -ne 1 ] || shift 2
		start $i --service "exec:$counter" --service-time 2min --journal journal.$i --journal-size 16M "$@"
	done
	all_ready
}

# verdict SERVICE STATUS TEXT: succeed if pbft-service-check, replaying the recorded input to this
# service, prints TEXT and exits with STATUS
verdict()
{
	TMPDIR=$dir "$bin/pbft-service-check" --service-time 2min ${json:+--json} "$1" "${file:-record}" >out 2>err
	status=$?
	[ $status -eq "$2" ] && grep -qE "$3" out err && return
	sed 's/^/# /' out err
	return 1
}

# detects NAME IMPORT EXPRESSION: write a counter service that also stores this nondeterministic
# Python expression, and check that pbft-service-check names the key that differs
detects()
{
	sed "s/^from sys/import $2\n&/; s/int(old or 0)/int((old.split() or [0])[0])/; s/^        count = .*/&\n        count += b\" %s\" % str($3).encode()/" "$counter" >sin.py
	chmod +x sin.py
	verdict exec:./sin.py 1 "^operation 1 of batch [0-9]+, client 100, \"visits\": key \"visits\" is .* in one process and .* in another"
	ok $? "nondeterminism from $1 is detected"
}

new_cluster
run --genesis
for name in visits others visits visits; do
	kv 100 call $name >out 2>err || bail "no answer: $(tail -n 1 err log.0)"
done
caught_up
check "a correct service passes" verdict "exec:$counter" 0 '^[4-9] operations in 4 batches: no difference'

detects "the clock" time 'int(time.time())'
detects "random numbers" random 'random.random()'
detects "a process id" os 'os.getpid()'
detects "the environment" os 'sorted(os.environ.items())'
detects "the time zone" time 'time.localtime(0)'
detects "the working directory" os 'os.getcwd()'
detects "the order of a hash table" time 'set("abcdefghijklmnop")'
detects "an address" time 'id(object())'
detects "the age of a process" os 'os.times()[4]'
if unshare -u true 2>/dev/null || unshare -rnu true 2>/dev/null; then
	detects "the host name" os 'os.uname()[1]'
fi
sed 's/^ask() .*/&\nseen = 0/; s/^        count = .*/        seen += 1\n        count = b"%d" % seen/' "$counter" >memory.py
chmod +x memory.py
check "memory that outlives an operation is detected" verdict exec:./memory.py 1 \
	'^operation 1 of batch [0-9]+, client 100, "others": key "others" is "2" in one process and "1" in another'
sed 's/^from sys/import os\n&/; s/b"=.0"/b"=" + bytes(["HOME" in os.environ])/' "$counter" >refuse.py
sed 's/^from sys/import os\n&/; s/count]/b"%d" % os.getpid()]/' "$counter" >result.py
sed 's/^from sys/import os\n&/; s/len(name)) + name/5) + b"%5d" % (os.getpid() % 99999)/' "$counter" >key.py
chmod +x refuse.py result.py key.py
json=1 check "--json reports a difference" \
	verdict exec:./refuse.py 1 '^\{"same":false,"what":"operation .*"\}$'
check "a result that differs is named" verdict exec:./result.py 1 'the result is "[0-9]+" in one process and "[0-9]+" in'
check "an operation that only one process refuses is named" \
	verdict exec:./refuse.py 1 'it is refused in one process only: "1"'
check "a key that only one process writes is named" \
	verdict exec:./key.py 1 \
	'key " *[0-9]+" is "1" in one process, and left as it was in another'

cat >padding.c <<-'END'
	#include <pbft/service.h>
	#include <stdlib.h>
	struct entry { char kind; long long count; };
	static int execute(struct pbft_op *op, struct pbft_bytes name)
	{
	#ifdef HEAP
		struct entry *e = malloc(sizeof(*e));
	#else
		struct entry room, *e = &room;
	#endif
		struct pbft_bytes value = { e, sizeof(*e) };

	#ifdef RIGHT
		memset(e, 0, sizeof(*e));
	#endif
		e->kind = 1;
		e->count = name.len;
		pbft_put(op, name, value);
		return 0;
	}
	const struct pbft_service pbft_service = { sizeof(pbft_service), "counter", execute };
END
for flags in '' -DHEAP; do
	if ! command -v "${CC:-cc}" >/dev/null; then
		skip "uninitialized bytes" "there is no C compiler"
		continue
	fi
	for right in '' -DRIGHT; do
		# shellcheck disable=SC2086 # no flag is one as well
		"${CC:-cc}" $flags $right -O2 -I "$USER_TEST/userspace/include" -shared -fPIC -o "padding$right.so" padding.c ||
			bail "padding.c is not built"
	done
	check "uninitialized bytes are found ${flags:-on the stack}" verdict ./padding.so 1 \
		'key "visits" is "\\x01.* in one process and "\\x01.* in another'
	check "a service that initializes its padding passes" \
		verdict ./padding-DRIGHT.so 0 'no difference'
done

sed 's/^    while at.*/&\n        assert b"others" not in batch/' "$counter" >bomb.py
chmod +x bomb.py
check "an operation that crashes the service is named" verdict exec:./bomb.py 1 \
	'has ended with status 1; it had not answered operation 1 of batch [0-9]+, client 100, "others"'
check "a service other than the recorded one is refused" \
	verdict "exec:$USER_TEST/Documentation/examples/lock.py" 2 'record has operations of a service other than lock'

stop_all
size=$(wc -c <record)
run
[ "$(kv 100 call visits 2>err)" = 4 ] || bail "wrong count: $(cat err)"
caught_up
[ "$(wc -c <record)" -gt "$size" ]
ok $? "a restarted replica appends to the same record file"
json=1 check "the record file still passes after the restart" \
	verdict "exec:$counter" 0 '^\{"same":true,"operations":[0-9]+,"batches":[0-9]+\}$'
stop_all
rm record
run
[ "$(kv 100 call visits 2>err)" = 5 ] || bail "wrong count: $(cat err)"
caught_up
sed 's/^        put = /        assert count != b"5"\n&/' "$counter" >five.py
chmod +x five.py
check "a new record file includes the earlier state" \
	verdict exec:./five.py 1 'had not answered operation 1 of batch [0-9]+'
stop_all

head -c -3 record >part
file=part check "a truncated record file is checked up to its end" \
	verdict "exec:$counter" 0 'a part of a batch'
echo text >text
file=text check "a file that is not a record file is refused" \
	verdict "exec:$counter" 2 'text: this file is not a record of operations'
file=none check "a missing record file is refused" verdict "exec:$counter" 2 'none: No such file'
file=/dev/null check "a device is refused as a record file" \
	verdict "exec:$counter" 2 'this file is not a record'
! "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-1.key --db db.1 --service "exec:$counter" --record text 2>out &&
	grep -q 'text: this file is not a record of operations' out && [ "$(cat text)" = text ]
ok $? "pbftd --record does not write to a file that is not a record file"
! "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-1.key --db db.1 --record new 2>out && grep -q 'record needs a service of your own' out
ok $? "pbftd --record is refused for the built-in key-value store"
set -- pbft-check-*
[ ! -e "$1" ]
ok $? "pbft-service-check leaves no temporary files"
done_testing
