#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Replica 2 makes its wrong replies incomparable. That is reported, but not as a proven lie.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

reads() { for _ in 1 2 3 4 5; do post kv/range '{"key":"aw=="}'; done; }

# A client reports such replies once they have lasted for TimeoutMax.
init_cluster --set TimeoutMax=8s
for n in 0 1 2 3; do serve $n; done
votes 0 1 2 3 || bail "the cluster does not start"
gateway etcd
shorten_rules
monitor 4 etcd
silent PbftReplicaIncomparable

LIES=reads serve_as two-faced-pbftd 2
fires PbftReplicaIncomparable "a replica hides" 'replica="2"' reads
check "that is the only alert that names a replica" never 'alertname=~"PbftReplica(Lies|Forges)"'
serve_as pbftd 2
ends PbftReplicaIncomparable
done_testing
