#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Services in C: the examples, built with nothing but their header, on a cluster.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

cc=${CC:-cc}
command -v "$cc" >/dev/null || skip_all 'there is no C compiler'

# build FILE.c: compile a service into ./FILE.so, and fail on any warning
build()
{
	so=${1##*/}
	"$cc" -Wall -Wextra -Werror -I "$USER_TEST/userspace/include" -shared -fPIC -o "${so%.c}.so" "$1" 2>cc.log
}

call()
{
	id=$1
	shift
	kv "$id" call "$*" 2>err
}

# refused CLIENT OPERATION WHY: succeed if the service refuses the operation with this reason
refused() { ! call "$1" "$2" && grep -q "refused: $3" err; }

erase_all() { stop_all; rm -rf db.* status.*; }

# does_not_start SERVICE WHY: succeed if pbftd refuses to start with this service, and prints WHY
does_not_start()
{
	! "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-1.key --db none --service "$1" 2>out && grep -q "$2" out
}

for name in counter ledger; do
	build "$USER_TEST/Documentation/examples/$name.c" || bail "$(cat cc.log)"
	ok 0 "$name.c is built"
done
if command -v g++ >/dev/null; then
	printf '#include <pbft/service.h>\nextern "C" const struct pbft_service pbft_service = {0, 0, 0};\n' >plus.cc
	check "the service header compiles as C++" \
		g++ -Wall -Wextra -Werror -I "$USER_TEST/userspace/include" -shared \
		-fPIC -o plus.so plus.cc
fi

new_cluster
# Use a memory limit for the service that is less than the daemon itself needs, which must work.
for i in 0 1 2 3; do start $i --genesis --service ./counter.so --service-memory 2M; done
[ "$(call 100 visits)" = 1 ] && [ "$(call 100 visits)" = 2 ] && [ "$(call 101 others)" = 1 ]
ok $? "the counter counts"
check "a name that is too long is refused" refused 100 "$(printf %0300d 0)" 'a key has 1 to 256 bytes'
erase_all

for i in 0 1 2 3; do start $i --genesis --service "$dir/ledger.so"; done
[ "$(call 100 pay 101 50)" = 0 ] && [ "$(call 101 pay 102 20)" = 30 ] && [ "$(call 103 balance 102)" = 20 ]
ok $? "the ledger moves money"
check "no account goes below zero" refused 101 'pay 102 31' 'there is not enough'
check "the ledger refuses a negative amount" refused 101 'pay 102 -5' 'this amount cannot be paid'
check "the ledger refuses a malformed operation" \
	refused 101 'pay 102' 'pay CLIENT AMOUNT, or balance CLIENT'
[ "$(call 103 balance 101)" = 30 ]
ok $? "refused payments leave the balance unchanged"
call 103 balance 103 >out
all_have 8
# Succeed if all replicas report the same checkpoint digest. The caller retries, because heartbeats
# lead to more checkpoints, which the replicas do not reach at the same moment.
one_state()
{
	for i in 0 1 2 3; do field "$i" checkpoint_digest; done | sort -u >digests
	[ "$(wc -l <digests)" = 1 ]
}
for i in 0 1 2 3; do within 60 at_least $i checkpoint 8 || bail "replica $i has no checkpoint"; done
check "all replicas reach the same state" within 60 one_state
erase_all

# Write a test service. The first letter of an operation selects the action, and the rest is a key.
cat >all.c <<-'END'
	#include <pbft/service.h>
	#include <stdio.h>
	static int execute(struct pbft_op *op, struct pbft_bytes request)
	{
		const struct pbft_bytes rest = { (const char *)request.data + 1, request.len - 1 };
		struct pbft_bytes key = pbft_text(""), value;
		char text[64];

		switch (*(const char *)request.data) {
		case 'p':
			pbft_put(op, rest, rest);
			break;
		case 'd':
			pbft_delete(op, rest);
			break;
		case 'l':
			while (pbft_next(op, rest, &key, &value)) {
				pbft_reply(op, key);
				pbft_reply(op, pbft_text("="));
				pbft_reply(op, value);
				pbft_reply(op, pbft_text(" "));
			}
			break;
		case 'f':
			pbft_put(op, rest, rest);
			pbft_reply(op, pbft_text("lost"));
			pbft_refuse(op, "not this");
			break;
		case 'w':
			printf("a word from client %u\n", pbft_client(op));
			snprintf(text, sizeof(text), "%u %d", pbft_client(op), pbft_time(op) > 1000000000000000000);
			pbft_reply(op, pbft_text(text));
			break;
		default:
			return 7;
		}
		return 0;
	}
	const struct pbft_service pbft_service = { sizeof(pbft_service), "all", execute };
END
build all.c || bail "$(cat cc.log)"
for i in 0 1 2 3; do start $i --genesis --service ./all.so; done
all_ready
for key in b ab a abc; do call 100 p$key >out || bail "no answer: $(cat err)"; done
[ "$(call 100 la)" = 'a=a ab=ab abc=abc ' ] && [ "$(call 100 l)" = 'a=a ab=ab abc=abc b=b ' ] && [ -z "$(call 100 lc)" ]
ok $? "pbft_next returns keys in order"
call 100 dab >out && call 100 dnone >out && [ "$(call 100 la)" = 'a=a abc=abc ' ]
ok $? "pbft_delete removes a key"
refused 100 fnew 'not this' && [ -z "$(call 100 lnew)" ]
ok $? "pbft_refuse discards the operation's writes"
[ "$(call 101 w)" = '101 1' ]
ok $? "an operation knows its client and the time"
check "what a service prints is in the log" \
	within 60 grep -qx 'pbftd: service: a word from client 101' log.0
# The operation x makes the service fail. Search the logs of all replicas, because a lagging one
# finds the others gone and never reaches this operation.
"$bin/pbft-kv" -c cluster.conf -k keys/client-102.key call x >out 2>&1 &
pids="$pids $!"
check "a service whose execute() fails logs the return value" \
	within 60 grep -q 'all: execute() has returned 7' log.?
check "a service whose execute() fails stops its replica" \
	within 60 grep -q 'the service all has ended with status 1.*"evidence"' log.?
erase_all

check "pbftd reports a service file that does not exist" \
	does_not_start ./none.so 'none.so: cannot open'
echo 'int x;' >empty.c
build empty.c
check "pbftd reports a library that does not define pbft_service" \
	does_not_start ./empty.so 'empty.so: it does not define pbft_service'
sed 's/"counter"/"Counter"/' "$USER_TEST/Documentation/examples/counter.c" >wrong.c
build wrong.c
check "pbftd reports a service with an invalid name" \
	does_not_start ./wrong.so 'the service ./wrong.so has an invalid or reserved name: a name has 1 to 15'
mkdir alone && cp "$bin/pbftd" alone
! PATH=/none alone/pbftd --userspace -c cluster.conf -k keys/replica-1.key --db none --service ./counter.so 2>out
grep -q 'counter.so cannot be started: pbft-service: No such file' out
ok $? "pbftd reports that pbft-service is missing"
! "$bin/pbft-service" 2>out && grep -q 'one argument is needed' out
ok $? "pbft-service needs a service"
done_testing
