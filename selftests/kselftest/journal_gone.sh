#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A kernel replica whose journal or database is deleted or replaced reports it, and keeps serving.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../lib.sh"

begin()
{
	kernel_setconf "$1" && kernel_up "$1" --journal "$T/j$1" --journal-size 16M --genesis
}

reports() { dmesg | grep -c 'the journal was deleted or replaced while in use'; }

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
check "journals in their places are not reported" reported 0
rm "$T/j1"
check "a deleted journal is" wait_until reported 1
: >"$T/other"
mv "$T/other" "$T/j2"
check "and a replaced one" wait_until reported 2
check "each only once" reported 2
rm -r "$T/$NAME-db3"
check "the daemon reports a deleted database" \
	wait_until grep -q "data.mdb was deleted" "$T/pbftd-$NAME-3.log"
agree_suite 0 1 2
