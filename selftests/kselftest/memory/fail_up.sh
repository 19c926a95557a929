#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Fails each allocation site of module loading, instance setup and startup with a journal once.
# A refused command must report a lack of memory and succeed when retried, and an accepted one
# must keep working. Needs kprobes, but no fault injection.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
. "$(dirname "$0")/../../lib-fail.sh"

delete()
{
	in_ns 0 pbftctl del "$NAME"
}

down()
{
	in_ns 0 pbftctl down "$NAME"
}

journal_up()
{
	kernel_up 0 --journal "$T/disk/j0" --journal-size 16M --genesis
}

# Bring the replica down and remove its journal, so that the next start has to create a new one.
forget()
{
	down && rm "$T/disk/j0"
}

up_and_running()
{
	journal_up && running 0
}

need_failsites
check "the module loads after each of its allocations has failed once" \
	each_fails task unload_module load_module

# failsites knows how tmpfs is written: through the page cache, or directly since Linux 6.6.
{ mkdir "$T/disk" && mount -t tmpfs none "$T/disk"; } || bail "no tmpfs"
CLIENTS=100
make_net 1
make_conf 4 CheckpointInterval=8 Window=16
KINDS=k
check "an instance is set up after each allocation has failed once" \
	each_fails task delete kernel_setconf 0
check "the instance comes up after each allocation has failed once" each_fails task down journal_up
check "the instance goes down" forget
check "an allocation failure in a worker does not stop the instance" \
	each_fails worker forget up_and_running
diag "failed: $(wc -l <$FAIL/failed)"
check "an allocation has failed in a worker's write to the journal" \
	grep -Eq "^worker .* (kernel_write|shmem_file_write_iter) " $FAIL/failed
delete
check "the module is unloaded: nothing of it is in use" wait_until unload_module
