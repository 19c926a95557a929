#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A kernel replica whose journal or database is deleted or replaced reports it, and keeps serving.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

begin()
{
	kernel_setconf "$1" && kernel_up "$1" --journal "$T/j$1" --journal-size 16M --genesis
}

reports() { kernel_log | grep -c 'the journal was deleted or replaced while in use'; }

# reported COUNT: cause more journal writes, and succeed if the kernel has logged COUNT reports of a
# deleted journal since the test began
reported()
{
	kv put key value && [ "$(reports)" = $((earlier + $1)) ]
}

need_module
make_net 4
make_conf 4 CheckpointInterval=8 Window=16
KINDS="k k k k"
earlier=$(reports)

for_kind k begin
for_kind k start_daemon
wait_all wait_active
check "intact journals are not reported as deleted" reported 0
rm "$T/j1"
check "the kernel reports a deleted journal" wait_until reported 1
: >"$T/other"
mv "$T/other" "$T/j2"
check "the kernel reports a replaced journal" wait_until reported 2
check "each lost journal is reported only once" reported 2
rm -r "$T/$NAME-db3"
check "the daemon reports a deleted database" \
	wait_until grep -q "data.mdb was deleted" "$T/pbftd-$NAME-3.log"
agree_suite 0 1 2
