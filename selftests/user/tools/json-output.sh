#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With --json all output of a tool must be JSON, including errors. Also tests closed pipes, and
# progress output on terminals.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

PATH=$bin:$PATH
export PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-100.key

# check_json CONDITION COMMAND...: a TAP test that passes if the command prints only JSON, and the
# Python expression CONDITION is true of the list j of those JSON values
check_json()
{
	condition=$1
	shift
	"$@" >out 2>&1
	python3 - "$condition" <<'END'
import json, sys

text, j = open("out", encoding="utf-8").read().strip(), []
while text:
    value, end = json.JSONDecoder().raw_decode(text)
    text, j = text[end:].strip(), j + [value]
sys.exit(not eval(sys.argv[1]))
END
	ok $? "$(echo "$*" | tr -cd ' -~')"
}

new_cluster
start 0 --genesis --journal j0 --journal-size 16M
for i in 1 2 3; do start $i --genesis; done
printf 'bytes\t\377\ntext\tna\303\257ve "x"\n' >table
records='[{"key": "bytes", "value_hex": "ff"}, {"key": "text", "value": "na\xefve \"x\""}]'
check_json 'j[-1] == {"acknowledged": 2, "records": 2}' pbft-kv --json load --exact table
check_json 'j[-1]["right"] == 2' pbft-kv --json verify --exact table
check_json "j == $records" pbft-kv --json dump
check_json 'j == [{"key": "text"}]' pbft-kv --json list t
check_json 'j == [{"value_hex": "ff"}]' pbft-kv get --json bytes
check_json 'j == [{"program": "pbft-kv", "error": "no such key"}]' pbft-kv --json get none
check_json '"conflict" in j[0]["error"]' pbft-kv --json cas bytes a b
check_json '"unknown" in j[0]["error"]' pbft-kv --json --nonsense
check_json 'j[0]["quorum"] == 3' pbftctl check --json
check_json 'len(j[0]["private_key"]) == 44' sh -c 'pbftctl genkey --json | cat'
check_json 'j[0]["public_key"] in open("cluster.conf").read()' pbftctl pubkey $PBFT_KEY --json
check_json '"timeout" in j[0]["error"]' pbftctl wait ./db.0 --seq 99999 --timeout 1ms --json
for tool in pbft-redis pbft-service-check 'pbft-bench --json -'; do
	# shellcheck disable=SC2086 # with its options
	check_json "len(j) == 1 and j[0]['program'] == '${tool%% *}'" $tool --nonsense --json
done
check_json '"none" in j[0]["error"]' pbft-bench -c none -j figures
check_json '"none" in j[0]["error"]' pbft-redis -c none --json
check_json '"none" in j[0]["error"]' pbft-service-check --json exec:cat none
pbft-redis --json -k keys/client-101.key -l ./socket >gateway 2>&1 &
pids="$pids $!"
within 60 grep -q 'does not run the service' gateway
check_json 'len(j) == 2 and j[0] == {"listening": "./socket"} and "redis" in j[1]["error"]' cat gateway
for command in $(pbftctl help | sed -n 's/^  \([a-z-]*\) .*/\1/p'); do
	check_json "j[0]['program'] == 'pbftctl $command'" pbftctl "$command" --nonsense --json
done

python3 - <<'END'
import os, subprocess
reader, writer = os.pipe()
os.close(reader)
done = subprocess.run(["pbft-kv", "dump"], stdout=writer, stderr=subprocess.PIPE)
assert (done.returncode, done.stderr) == (4, b"")
END
ok $? "a closed pipe ends pbft-kv quietly"

stored() { pbftd --dump-records --db db.0 | grep -qa text; }
within 120 stored
for i in 0 1; do pbftctl wait ./db.$i --seq 1 && pbftctl down ./db.$i; done
check_json "j == $records" pbftd --dump-records --db db.0 --json
check_json 'len(j[0]["root"]) == 64' pbftd --dump-head --db db.0 --json
check_json 'j[-1]["records"] == len(j) - 2 > 0' pbftctl journal dump j0 --json

timeout 120 python3 - <<'END'
import os, pty, subprocess
ours, theirs = pty.openpty()
kv = subprocess.Popen(["pbft-kv", "-t", "120", "get", "text"], stderr=theirs)
text = b""
while b"waiting for the cluster: 2 s" not in text:
    text += os.read(ours, 100)
kv.kill()
END
ok $? "after two seconds pbft-kv shows on a terminal what it waits for"
done_testing
