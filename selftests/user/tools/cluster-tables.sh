#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The JSON and terminal output of pbftctl cluster, top and doctor, and of pbft-kv status.
# selftests/kselftest/diagnostics/doctor.sh tests them under faults.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

ctl() { "$bin/pbftctl" "$@"; }

# holds STATUS CONDITION COMMAND...: succeed if the command with --json exits with STATUS, and the
# Python expression CONDITION is true of its output j
holds()
{
	status=$1 condition=$2
	shift 2
	"$@" --json >out
	[ $? = "$status" ] && python3 -c "import json, sys; j = json.load(open('out')); sys.exit(not ($condition))"
}

states='[r["state"] for r in j["replicas"]]'
new_cluster Timeout=60s
start_all --genesis
replica3=$pid
all="$states == ['voting'] * 4 and j['spare'] == 1 and all(r['state_bytes'] for r in j['replicas'])"
check "pbftctl cluster shows all four replicas as voting" \
	within 120 holds 0 "$all" ctl cluster ./db.1
check "pbft-kv status shows all four replicas as voting" within 120 holds 0 "$all" kv 100 status
check "timestamps are ISO 8601, with their UTC offset" within 120 \
	holds 0 'j["at"][10] == "T" and j["at"][19:] == "+05:30"' env TZ=IST-5:30 "$bin/pbftctl" cluster ./db.1
# Two notes depend on the host. The one on journals is always due, because these replicas have none.
findings='[(f["code"], f.get("replica")) for f in j["findings"]
	if f["severity"] != "note" or f["code"] not in ("volatile", "socket-buffers")]'
check "doctor finds nothing wrong in a healthy cluster" \
	within 120 holds 0 "$findings == [(\"journal\", None)]" ctl doctor ./db.2 --time 1

"$bin/pbft-bench" -c cluster.conf --keys keys --clients 102 -w put --rate 100 --seconds 600 >bench 2>&1 &
load=$!
pids="$pids $load"
busy='j["rates"]["ops"] and j["phases"]["commit"]["samples"] and j["clients"][0]["id"] == 102'
check "top: the busy client comes first" within 120 holds 0 "$busy" ctl top ./db.0 --once --interval 300ms
kv 102 status >/dev/null
check "a client's session survives a status query with the same client id" \
	within 120 holds 0 "$busy" ctl top ./db.0 --once --interval 300ms
check "top --sort id lists the lowest client id first" \
	holds 0 'j["clients"][0]["id"] == 100' ctl top ./db.0 --once --interval 200ms --sort id
ctl top ./db.0 --interval 200ms 2>err | head -n 2 >out
check "top exits without an error message when its pipe is closed" [ ! -s err ]
check "top writes no colour codes to a pipe" grep -q '^The cluster' out

# terminal COLOUR: run pbftctl top on a pseudo-terminal of 80 columns and 19 lines, and check its
# display
terminal()
{
	TERM=xterm timeout 120 python3 - "$bin/pbftctl" "$1" <<'END'
import os, pty, re, subprocess, sys, termios

ours, theirs = pty.openpty()
termios.tcsetwinsize(theirs, (19, 80))
before = termios.tcgetattr(theirs)
top = subprocess.Popen([sys.argv[1], "top", "./db.0", "--interval", "200ms"], stdin=theirs, stdout=theirs)
text = ""
for wanted, key in (r"TOTAL\r\n +102 .*\n.*\nSorted by rate", b"i"), (r"TOTAL\r\n +100 .*\n.*\nSorted by id", b"q"):
    while not re.search(wanted, text):
        text += os.read(ours, 4096).decode()
    os.write(ours, key)
assert top.wait() == 0 and termios.tcgetattr(theirs) == before
assert ("\033[0m" in text) == (sys.argv[2] == "yes")
for screen in re.sub("\033\\[\\d+m", "", text).split("\033[H\033[J"):
    assert len(screen.splitlines()) <= 19 and all(len(line) <= 80 for line in screen.splitlines())
END
}

NO_COLOR='' terminal yes
ok $? "top fits a terminal, sorts on a key press, and restores the terminal settings"
NO_COLOR=1 terminal no
ok $? "top prints no colour if NO_COLOR is set"
kill "$load"

kill -9 "$replica3"
one="${states}[3] == 'silent' and j['works'] and j['spare'] == 0"
check "with one replica killed, pbftctl cluster shows that no more may fail" \
	within 120 holds 0 "$one" ctl cluster ./db.1
check "doctor names the killed replica" within 120 \
	holds 4 "$findings == [(\"silent\", 3), (\"journal\", None)]" ctl doctor ./db.1 --time 1
ctl down ./db.2
check "with two replicas down, pbft-kv status shows that the cluster is stalled" within 120 \
	holds 3 'j["taking_part"] == 2 and not j["works"]' kv 100 -t 1 status
check "with two replicas down, pbftctl cluster shows that only two take part" \
	within 120 holds 5 'j["taking_part"] == 2' ctl cluster ./db.0
done_testing
