#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# How pbftd handles signals, resource limits, and an environment inherited from another process.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

logged() { grep -q -e "$1" log.0; }
begin()
{
	rm -rf db.0 log.0
	start 0 --genesis --pidfile pidfile
	within 20 logged ready || bail "replica 0 is not ready: $(cat log.0)"
}

# Succeed if the daemon exits with status 0, removes its pid file, and logs that it has stopped.
stops_cleanly()
{
	within 10 gone "$pid" || return 1
	wait "$pid" && [ ! -e pidfile ] && tail -n 1 log.0 | grep -q stopped
}

new_cluster
for signal in QUIT XCPU PWR INT TERM; do
	begin
	kill -$signal "$pid"
	check "SIG$signal: pbftd stops cleanly and logs it" stops_cleanly
done

begin
for signal in USR1 USR2 ALRM VTALRM PROF IO PIPE RTMIN; do kill -$signal "$pid"; done
rm -f status.0
check "pbftd keeps running after signals that it does not use" within 20 [ -s status.0 ]
kill "$pid"
check "pbftd stops cleanly after it has ignored signals" stops_cleanly

begin
kill -HUP "$pid"
check "SIGHUP: pbftd reloads its cluster file" within 20 logged 'configuration is reloaded'
kill "$pid"
stops_cleanly

export JOURNAL_STREAM=8:123456
begin
check "pbftd logs plain lines if JOURNAL_STREAM is not its standard error" logged '^pbftd: '
kill "$pid"
stops_cleanly
: >log.0
# pbftd logs in the format of systemd's journal only if JOURNAL_STREAM has the device and inode of
# its standard error, so name the log file there.
stream=$(stat -c %d:%i log.0)
JOURNAL_STREAM=$stream "$bin/pbftd" --userspace -c cluster.conf \
	-k keys/replica-0.key --db db.0 --journal-mode none >>log.0 2>&1 &
pid=$!
pids="$pids $pid"
check "pbftd logs with priorities if JOURNAL_STREAM is its standard error" \
	within 20 logged '^<6>replica 0'
kill "$pid"
within 10 gone "$pid"
unset JOURNAL_STREAM

for i in 1 2 3; do start $i --genesis; done
# Limit the size of files to 1 or 2 MB, depending on the shell's block size, which the load exceeds.
(ulimit -f 2048 && exec "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-0.key --db small \
	--genesis --journal-mode none >log.0 2>&1) &
pid=$!
pids="$pids $pid"
n=0
while [ $n -lt 400 ]; do
	printf 'key%s\t%010000d\n' $n $n
	n=$((n + 1))
done >table
kv 100 -q load table 2>/dev/null || bail "the others do not answer"
check "pbftd exits when it exceeds the file size limit" within 20 gone "$pid"
check "pbftd logs that it has exceeded the file size limit" logged 'File too large'

rm -f status.0
"$bin/pbftd" --userspace -c cluster.conf -k keys/replica-0.key --db closed --status status.0 \
	--genesis --journal-mode none <&- >&- 2>&- &
pid=$!
pids="$pids $pid"
within 20 [ -s status.0 ] || bail "replica 0 does not start without standard files"
kill "$pid"
within 10 gone "$pid"
check "with closed standard descriptors no log line goes into the database" \
	sh -c '! grep -qa stopped closed/*'
check "the database is intact after a run with closed standard descriptors" \
	"$bin/pbftd" --dump-head --check --db closed
done_testing
