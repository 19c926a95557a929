#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# When a kernel replica is stalled, its daemon's log, pbftctl and the client must report why.
# shellcheck source-path=SCRIPTDIR disable=SC2317,SC2034 # called by name; for lib.sh
. "$(dirname "$0")/../lib.sh"

client_says()
{
	kv -t 4 put alpha one 2>&1 | grep -q -e "$1"
}

need_module
make_net 4
make_conf 4
KINDS='k k k k'
for_kind k start_replica
check "without --genesis: the log says so" wait_until daemon_says 0 'start them with --genesis'
check "and show" wait_until shows 0 'start them with --genesis'
check "and wait" wait_until wait_says 0 --voting 'start them with --genesis'
check "and the client" wait_until client_says 'no vote comes from .* --genesis'
check_is "the daemon does not say that it is ready" "$(grep -cw ready "$T/pbftd-$NAME-0.log")" 0
for_kind k crash
rm -rf "$T/$NAME"-db? "$T"/pbftd-*.log

KINDS='k u u u'
start_replica 0 --genesis
check "alone: the log names the others" wait_until daemon_says 0 'too few .* replicas 1, 2 and 3;'
check "and show" shows 0 'too few replicas'
check "and the client" wait_until client_says 'no messages from replicas 1, 2 and 3'
check_is "the log has said it once" "$(grep -c 'too few' "$T/pbftd-$NAME-0.log")" 1

LD_PRELOAD=$(command -v wrong-clock.so)
export CLOCK_AHEAD=3600 LD_PRELOAD
start_user 1 --genesis
start_user 2 --genesis
unset LD_PRELOAD
check "others come: the log says so" wait_until daemon_says 0 'enough replicas are reachable'
wrong='its clock is 3[56].. s behind'
check "its clock is wrong: the log says by how much" wait_until daemon_says 0 "$wrong"
check "and show" wait_until shows 0 "$wrong"
check "and the client" wait_until client_says "replica 0 refuses to vote for batches, because $wrong"
