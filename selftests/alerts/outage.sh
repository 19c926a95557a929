#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster loses one replica after the other.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

crash() { kill -9 "$(cat "pid.$1")" && within 120 gone "$(cat "pid.$1")"; }
scraped_since() { holds "process_start_time_seconds{$(on 0)} > $1"; }

# Restart replica 0, and wait until Prometheus has seen its new run.
crash_and_start()
{
	crash 0
	now=$(date +%s.%N)
	serve 0
	within 120 scraped_since "$now"
}

with_disk() { LD_PRELOAD=$bin/lacking-host.so SLOW_FILE=m$1/r/$2 serve "$1"; }

init_cluster
for n in 0 1; do serve $n; done
SLOW_DISK=hangs with_disk 2 db/data.mdb
BROKEN_DISK=broken with_disk 3 journal
votes 0 1 2 3 || bail "the cluster does not start"
shorten_rules
monitor 4
silent PbftReplicaNotReady PbftReplicaStopped PbftPeerSilent PbftCrashLoop PbftClusterDown

touch hangs
fires PbftNoFailureLeft "the disk of a database hangs"
fires PbftReplicaNotReady "the disk of its database hangs" "$(on 2)"
check "that replica still votes" holds "pbft_voting{$(on 2)} == 1"
check_is "/readyz agrees" "$(get -o out -w '%{http_code}' "$(pages 2)/readyz")" 503
rm hangs
ends PbftNoFailureLeft
ends PbftReplicaNotReady

touch broken
fires PbftReplicaStopped "the disk of its journal fails" "$(on 3)"
crash 3
fires PbftDaemonDown "it is killed" "$(on 3)"
crash 2
fires PbftStandsStill "two replicas are down"
fires PbftPeerSilent "a replica is down" 'peer="3"'

query 'ALERTS_FOR_STATE{alertname="PbftStandsStill"}'
since=$(sed 's/.*,"\([0-9]*\)"\].*/\1/' answer)
fires PbftCrashLoop "a daemon is killed again and again" "$(on 0)" crash_and_start
check "PbftStandsStill has fired throughout that crash loop" \
	holds "ALERTS_FOR_STATE{alertname=\"PbftStandsStill\"} == $since"

stop 0 1
fires PbftClusterDown "all replicas are down"
for n in 0 1 2 3; do serve $n; done
for alert in ClusterDown StandsStill NoFailureLeft ReplicaStopped DaemonDown PeerSilent CrashLoop; do
	ends Pbft$alert
done
check "none of these faults was taken for a lie" never 'alertname="PbftReplicaLies"'
done_testing
