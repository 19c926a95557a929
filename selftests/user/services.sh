# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
# Additions to lib.sh for tests of Python services. Source lib.sh first.

skip_without python3

call() { kv 100 call "$1" 2>err; }

# same_state [CHECKPOINT]: succeed if all replicas have the same state at a checkpoint after CHECKPOINT.
# Until there is such a checkpoint, each call sends an operation.
same_state()
{
	[ "$(field 0 checkpoint)" -gt "${1:-0}" ] || call other >out
	same_checkpoint && [ "$(field 0 checkpoint)" -gt "${1:-0}" ]
}
