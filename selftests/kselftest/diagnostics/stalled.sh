#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# When a kernel replica is stalled, its daemon's log, pbftctl and the client must report why.
# shellcheck source-path=SCRIPTDIR disable=SC2317,SC2034 # called by name; for lib.sh
. "$(dirname "$0")/../../lib.sh"

client_reports()
{
	kv -t 4 put alpha one 2>&1 | grep -q -e "$1"
}

need_module
make_net 4
make_conf 4
KINDS='k k k k'
for_kind k start_replica
check "without --genesis: the daemon's log recommends --genesis" \
	wait_until daemon_logged 0 'start them with --genesis'
check "without --genesis: pbftctl show recommends --genesis" \
	wait_until shows 0 'start them with --genesis'
check "without --genesis: pbftctl wait recommends --genesis" \
	wait_until wait_reports 0 --voting 'start them with --genesis'
check "without --genesis: the client recommends --genesis" \
	wait_until client_reports 'no vote comes from .* --genesis'
check_is "without --genesis: the daemon does not log that it is ready" \
	"$(grep -cw ready "$T/pbftd-$NAME-0.log")" 0
for_kind k crash
rm -rf "$T/$NAME"-db? "$T"/pbftd-*.log

KINDS='k u u u'
start_replica 0 --genesis
check "only one replica runs: its log names the missing ones" \
	wait_until daemon_logged 0 'too few .* replicas 1, 2 and 3;'
check "only one replica runs: pbftctl show reports too few replicas" shows 0 'too few replicas'
check "only one replica runs: the client names the missing ones" \
	wait_until client_reports 'no messages from replicas 1, 2 and 3'
check_is "only one replica runs: the log reports too few replicas once" \
	"$(grep -c 'too few' "$T/pbftd-$NAME-0.log")" 1

LD_PRELOAD=$(command -v wrong-clock.so)
export CLOCK_AHEAD=3600 LD_PRELOAD
start_user 1 --genesis
start_user 2 --genesis
unset LD_PRELOAD
check "the log reports when enough replicas are reachable" \
	wait_until daemon_logged 0 'enough replicas are reachable'
wrong='its clock is 3[56].. s behind'
check "a replica whose clock differs from its peers' logs the offset" \
	wait_until daemon_logged 0 "$wrong"
check "pbftctl show reports the clock offset" wait_until shows 0 "$wrong"
check "the client reports that a replica refuses to vote because of its clock" \
	wait_until client_reports "replica 0 refuses to vote for batches, because $wrong"
