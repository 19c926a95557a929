#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Services written with the Python package pbft, on four replicas: the examples, one that uses
# the whole state interface, and the handling of exceptions.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without python3
unset MAKEFLAGS MAKELEVEL

# pbftd passes no PYTHONPATH to a service, so put a link to the package pbft next to the service's
# program, where Python looks first.
make -s -C "$USER_TEST" install PREFIX="$dir/opt" >make.log 2>&1 || bail "make install: $(cat make.log)"
ln -s opt/lib/python3/dist-packages/pbft pbft
cp "$USER_TEST/userspace/python/examples"/*.py .

cat >mine.py <<'END_OF_SERVICE'
#!/usr/bin/python3
import json
from pbft import service

def execute(state, operation, about):
    print("this is no frame")
    word, *rest = operation.decode().split(" ", 2)
    if word == "put":
        state.put(*rest)
    elif word == "get":
        return state.get(*rest)
    elif word == "delete":
        state.delete(*rest)
    elif word == "list":
        return " ".join(f"{k.decode()}={v.decode()}" for k, v in state.list(*rest))
    elif word == "clear":
        for key, _ in state.list(rest[0]):
            state.delete(key)
    elif word == "about":
        return f"{about.client} {about.time > 10**18} {about.batch > 0}"
    elif word == "long":
        state.put("long", "x" * int(rest[0]))
    elif word == "result":
        return "x" * int(rest[0])
    elif word == "number":
        state.put("number", "half done")
        return str(int(rest[0]))
    elif word == "wrong":
        return 1.5
    elif word == "deep":
        return str(len(json.loads("[" * 100000 + "]" * 100000)))
    else:
        raise service.Refuse(f"what is {word}?")

service.run("mine", execute)
END_OF_SERVICE
chmod +x mine.py

# run SERVICE [OPTION...]: start four replicas with the service SERVICE.py
run()
{
	service=$1
	shift
	for i in 0 1 2 3; do
		start $i --service "exec:$dir/$service.py" --service-time 2min --journal "$service.$i" \
			--journal-size 16M "$@"
	done
	all_ready
}
# returns WANTED CLIENT OPERATION: succeed if the operation returns the result WANTED
returns()
{
	got=$(kv "$2" call "$3" 2>err) && [ "$got" = "$1" ] && return 0
	echo "# $3: $got $(cat err)"
	return 1
}
refuses()
{
	! kv "$2" call "$3" >out 2>err && grep -qx "pbft-kv: refused: $1" err && return 0
	echo "# $3: $(cat out err)"
	return 1
}
# Succeed if some replica has exited, and set $ended to its id. A lagging replica may keep running,
# because it waits for the others.
one_gone()
{
	ended=0
	for p in $pids; do
		! gone "$p" || return 0
		ended=$((ended + 1))
	done
	return 1
}
# same_state OPERATION: send the operation, and succeed if all replicas have the same state digest at a
# checkpoint after batch 8
same_state()
{
	kv 100 call "$1" >out 2>&1
	[ "$(field 0 checkpoint)" -gt 8 ] && same_checkpoint
}

new_cluster
run ledger --genesis
returns -70 100 'pay 101 70' && returns 40 101 'pay 102 30' && returns 20 102 'pay 101 10'
ok $? "the ledger moves money"
check "the ledger refuses a payment above the balance" \
	refuses 'account 102 has only 20' 102 'pay 103 21'
check "a refused payment leaves the balance unchanged" returns 0 102 'pay 103 20'
check "a payment to oneself leaves the balance unchanged" returns 50 101 'pay 101 7'
check "the ledger refuses a malformed operation" \
	refuses 'what is known is: pay WHOM AMOUNT' 101 'pay all'
check "all replicas of the ledger have the same state" within 120 same_state 'pay 101 1'
stop_all

rm -rf db.* status.*
run keep --genesis
kv 100 put fruit apple && ! kv 101 put fruit pear 2>err && grep -qx 'pbft-kv: not stored' err &&
	[ "$(kv 102 get fruit)" = apple ]
ok $? "the write-once example serves pbft-kv and refuses to overwrite a key"
! kv 100 get none 2>err && grep -qx 'pbft-kv: no such key' err
ok $? "the write-once example reports a missing key"
! kv 100 del fruit 2>err && [ "$(kv 102 get fruit)" = apple ]
ok $? "the write-once example refuses del"
stop_all

rm -rf db.* status.*
run mine --genesis
returns '' 100 'put a/1 one' && returns '' 100 'put a/2 two' && returns '' 100 'put b three'
ok $? "state.put stores values"
returns one 100 'get a/1' && returns '' 100 'get a'
ok $? "state.get returns a stored value, and nothing for a missing key"
returns 'a/1=one a/2=two b=three' 100 'list' && returns 'a/2=two' 100 'list a/ a/1'
ok $? "state.list returns keys in order, and can start after a key"
returns '' 100 'delete b' && returns '' 100 'clear a/' && returns '' 100 list
ok $? "state.delete removes keys, also during a list"
check "an operation has a client, a time and a batch number" returns '103 True True' 103 about
check "the text of a Refuse exception reaches the client" refuses 'what is nonsense?' 100 nonsense
check "another exception is refused with the name of its type" refuses ValueError 100 'number x'
returns '' 100 'get number' && returns 7 100 'number 7' && returns 'half done' 100 'get number'
ok $? "an exception discards the operation's earlier writes"
refuses TypeError 100 wrong && refuses UnicodeDecodeError 100 "$(printf '\377')"
ok $? "a result of the wrong type and invalid UTF-8 only cause a refusal"
refuses 'a value has at most 60416 bytes' 100 'long 60417' &&
	refuses 'a value has at most 60416 bytes' 100 'long 3000000' && returns '' 100 'long 60416'
ok $? "a value that is too long is refused"
refuses 'a result has at most 61440 bytes' 100 'result 3000000' &&
	[ "$(kv 100 call 'result 61440' | wc -c)" = 61441 ]
ok $? "a result that is too long is refused"
check "a key that is too long is refused" \
	refuses 'a key has 1 to 256 bytes' 100 "get $(printf %0257d 0)"
refuses ValueError 100 'number x'
caught_up
within 60 grep -q 'service: ValueError' log.0 && grep -q 'this is no frame' log.0 &&
	[ "$(grep -c '^pbftd: service: ValueError' log.0)" = 1 ]
ok $? "the log has what the service prints, and each traceback once"
check "all replicas have the same state after the exceptions" within 120 same_state 'put k v'
"$bin/pbft-kv" -c cluster.conf -k keys/client-100.key call deep >out 2>&1 &
check "a RecursionError ends the replica" within 120 one_gone
pids="$pids $!"
grep -q 'the service mine has ended with status 1; it had not answered' "log.$ended" &&
	grep -q ' is "deep"' "db.$ended/evidence" &&
	grep -q '^pbftd: service: RecursionError' "log.$ended"
ok $? "the replica logs the RecursionError and the unanswered operation"
stop_all
python3 -c 'import pty, sys; sys.exit(pty.spawn(["./mine.py"]) >> 8)' >out
[ $? = 1 ] && grep -q 'mine is a service: pbftd --service exec:./mine.py runs it' out
ok $? "a service that is started by hand explains that pbftd runs it"
done_testing
