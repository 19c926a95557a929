#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A tool that reads a running replica's database keeps it from reusing pages. If its output is not
# taken, or the tool is stopped, it must end before the file has grown much.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

overwrite()
{
	head -c 3000000 /dev/urandom | base64 -w 30000 | nl -w 1 >records && kv 100 -q load records
}

megabytes() { du -m db.0/data.mdb | cut -f 1; }
has_ended() { overwrite && gone "$reader"; }

# stalls SIGNAL COMMAND...: give the command a pipe that takes one byte, and then send it the signal
stalls()
{
	signal=$1 before=$(megabytes)
	shift
	rm -f pipe taken
	mkfifo pipe
	{ head -c 1 >taken && exec sleep 1000; } <pipe &
	pids="$pids $!"
	"$@" >pipe 2>err &
	reader=$!
	pids="$pids $!"
	within 120 [ -s taken ] && kill "-$signal" "$reader" && within 300 has_ended &&
		grep -q 'taken too slowly' err && ! wait "$reader" && [ "$(megabytes)" -lt $((before + 128)) ]
}

new_cluster
start_all
overwrite || bail "the records are not stored"
check "a snapshot into a stalled pipe ends" stalls CONT "$bin/pbftctl" snapshot save ./db.0 -
check "so does a dump that was stopped" stalls STOP "$bin/pbftd" --dump-records --db db.0
check "a snapshot that is taken succeeds" "$bin/pbftctl" snapshot save ./db.0 snapshot
done_testing
