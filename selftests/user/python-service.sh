#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Services written with the Python package pbft, on four replicas: the examples, one that uses
# the whole state interface, and the handling of exceptions.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/lib.sh"

command -v python3 >/dev/null || { echo '1..0 # SKIP there is no python3'; exit 0; }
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
# says WANTED CLIENT OPERATION: succeed if the operation returns the result WANTED
says()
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
# alike OPERATION: send the operation, and succeed if all replicas have the same state digest at a
# checkpoint after batch 8
alike()
{
	kv 100 call "$1" >out 2>&1
	[ "$(field 0 checkpoint)" -gt 8 ] || return 1
	for i in 1 2 3; do
		[ "$(field 0 checkpoint) $(field 0 checkpoint_digest)" = \
			"$(field "$i" checkpoint) $(field "$i" checkpoint_digest)" ] || return 1
	done
}

new_cluster
run ledger --genesis
says -70 100 'pay 101 70' && says 40 101 'pay 102 30' && says 20 102 'pay 101 10'
ok "the ledger moves money" $?
check "and refuses what is not there" refuses 'account 102 has only 20' 102 'pay 103 21'
check "of which nothing stays" says 0 102 'pay 103 20'
check "money for oneself is the same money" says 50 101 'pay 101 7'
check "what it does not know is refused" refuses 'what is known is: pay WHOM AMOUNT' 101 'pay all'
check "all replicas have one state" within 120 alike 'pay 101 1'
stop_all

rm -rf db.* status.*
run keep --genesis
kv 100 put fruit apple && ! kv 101 put fruit pear 2>err && grep -qx 'pbft-kv: not stored' err &&
	[ "$(kv 102 get fruit)" = apple ]
ok "a store that keeps what it has, for clients of the key-value store" $?
! kv 100 get none 2>err && grep -qx 'pbft-kv: no such key' err
ok "it knows what it has not" $?
! kv 100 del fruit 2>err && [ "$(kv 102 get fruit)" = apple ]
ok "and refuses what it cannot do" $?
stop_all

rm -rf db.* status.*
run mine --genesis
says '' 100 'put a/1 one' && says '' 100 'put a/2 two' && says '' 100 'put b three'
ok "a state takes values" $?
says one 100 'get a/1' && says '' 100 'get a'
ok "and gives them back" $?
says 'a/1=one a/2=two b=three' 100 'list' && says 'a/2=two' 100 'list a/ a/1'
ok "in order, from a place on" $?
says '' 100 'delete b' && says '' 100 'clear a/' && says '' 100 list
ok "and deletes them, also in a loop" $?
check "an operation has a client, a time and a place" says '103 True True' 103 about
check "Refuse has a text" refuses 'what is nonsense?' 100 nonsense
check "other exceptions have a name" refuses ValueError 100 'number x'
says '' 100 'get number' && says 7 100 'number 7' && says 'half done' 100 'get number'
ok "what was written before stays only without one" $?
refuses TypeError 100 wrong && refuses UnicodeDecodeError 100 "$(printf '\377')"
ok "nothing that a client sends is worse" $?
refuses 'a value has at most 60416 bytes' 100 'long 60417' &&
	refuses 'a value has at most 60416 bytes' 100 'long 3000000' && says '' 100 'long 60416'
ok "a value that is too long" $?
refuses 'a result has at most 61440 bytes' 100 'result 3000000' &&
	[ "$(kv 100 call 'result 61440' | wc -c)" = 61441 ]
ok "a result that is too long" $?
check "a key that is too long" refuses 'a key has 1 to 256 bytes' 100 "get $(printf %0257d 0)"
refuses ValueError 100 'number x'
caught_up
within 60 grep -q 'service: ValueError' log.0 && grep -q 'this is no frame' log.0 &&
	[ "$(grep -c '^pbftd: service: ValueError' log.0)" = 1 ]
ok "the log has what it prints, and each traceback once" $?
check "all replicas have one state" within 120 alike 'put k v'
"$bin/pbft-kv" -c cluster.conf -k keys/client-100.key call deep >out 2>&1 &
check "a RecursionError ends the replica" within 120 one_gone
pids="$pids $!"
grep -q 'the service mine has ended with status 1; it had not answered .*"deep"' "log.$ended" &&
	grep -q '^pbftd: service: RecursionError' "log.$ended"
ok "which says why" $?
stop_all
python3 -c 'import pty, sys; sys.exit(pty.spawn(["./mine.py"]) >> 8)' >out
[ $? = 1 ] && grep -q 'mine is a service: pbftd --service exec:./mine.py runs it' out
ok "started by hand, it explains that pbftd runs it" $?
done_testing
