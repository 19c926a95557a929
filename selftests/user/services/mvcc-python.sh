#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests the service mvcc from Python, and the Python examples. One of them, the auditor, follows the
# payments of the example ledger services.
# shellcheck disable=SC2317 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without python3
export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib"
export PYTHONDONTWRITEBYTECODE=1 PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-102.key
examples=$USER_TEST/userspace/python/examples

new_cluster Window=32 CheckpointInterval=16
start_all --service mvcc
python3 "$USER_TEST/selftests/user/services/mvcc_python.py" >cases
ok $? "mvcc_python.py runs all its cases"
while read -r status name; do
	ok "$status" "$name"
done <cases

[ "$(python3 "$examples/coordinate.py" | xargs)" = "put config/host put config/port put config/worker \
delete config/worker put config/schema" ]
ok $? "the example sees its own writes"
[ "$(python3 "$examples/coordinate_async.py" | grep -c 'has led')" -eq 3 ]
ok $? "the asyncio example elects three leaders"

stop_all
long=$(printf %0600d 0)
for call in 'pbft.Client(timeout=1).put(key, "")' \
	'asyncio.run(pbft.AsyncClient(timeout=1).get(key))'; do
	check "in an outage, a long key is not blamed: $call" exits 1 '^pbft.errors.Timeout' \
		python3 -c "import asyncio, pbft; key = '$long'; $call"
done
printf '%s\t1\n' "$long" >long
seconds=1
check "nor by pbft-kv put" exits 3 'no answer' kv 100 put "$long" 1
check "nor by pbft-kv load" exits 3 'no answer' kv 100 load long
seconds=

# audit NAME SERVICE: start a new cluster with this ledger service, and check the output of
# auditor.py.
audit()
{
	stop_all
	rm -rf db.* audit
	for i in 0 1 2 3; do start $i --genesis --service "$2"; done
	kv 100 call 'pay 101 50' >/dev/null || bail "$1 does not answer: $(tail -n 1 log.0)"
	python3 "$examples/auditor.py" 3 >audit &
	auditor=$!
	pids="$pids $auditor"
	within 120 grep -q '^1: ' audit
	kv 101 call 'pay 103 70' 2>/dev/null
	kv 101 call 'pay 103 20' >/dev/null && kv 103 call 'pay 101 5' >/dev/null &&
		within 120 gone $auditor && [ "$(tail -n 1 audit)" = "3: 103 pays 5 to 101, who has 35" ]
	ok $? "an auditor follows $1, and sees no refused payment"
}

audit "the ledger in Python" "exec:$examples/ledger.py"
"${CC:-cc}" -shared -fPIC -I"$USER_TEST/userspace/include" -o ledger.so \
	"$USER_TEST/Documentation/examples/ledger.c" || bail "the ledger in C does not build"
audit "the ledger in C" "$dir/ledger.so"
[ "$(kv 100 follow 000000000001 --count 2 | cut -f 2 | xargs)" = "101 103 20 103 101 5" ]
ok $? "pbft-kv follow starts at a given entry"
done_testing
