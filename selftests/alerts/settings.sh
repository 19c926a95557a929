#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica has another cluster file. That needs a cluster from genconf, whose files are not agreed.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

new_cluster
for n in 0 1 2 3; do start $n --genesis --metrics "$(pages $n)"; done
shorten_rules
monitor 4
silent PbftSettingsDiffer

kill "$pid"
within 120 gone "$pid"
sed 's/^Window=16/Window=32/' cluster.conf >other.conf
conf=other.conf start 3 --metrics "$(pages 3)"
fires PbftSettingsDiffer "a replica has another Window" "$(on 0)"
kill "$pid"
within 120 gone "$pid"
start 3 --metrics "$(pages 3)"
ends PbftSettingsDiffer
check "that was not taken for a lie" never 'alertname="PbftReplicaLies"'
done_testing
