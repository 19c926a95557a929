#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A wrong clock, a slow journal, frequent view changes and a dead standby.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

set_clock() { printf '%-20s' "$1" 1<>ahead; }
step_down() { for n in 0 1 2 3; do ctl step-down "$(db "$n")"; done; }
hold_flushes() { touch hangs && sleep 0.7 && rm hangs; }

init_cluster
set_clock 0
for n in 0 1; do serve $n; done
LD_PRELOAD=$wrong_clock CLOCK_AHEAD=$dir/ahead serve 2
LD_PRELOAD=$bin/lacking-host.so SLOW_DISK=hangs SLOW_FILE=m3/r/journal serve 3
votes 0 1 2 3 || bail "the cluster does not start"
ctl invite "$(machine 4)" || bail "$(cat err)"
serve 4
shorten_rules
monitor 5
silent PbftClocksApart PbftViewsChange PbftDiskSlow

fires PbftViewsChange "one primary after the other steps down" '' step_down
set_clock 20
stop 4
fires PbftDiskSlow "flushes take long" "$(on 3)" hold_flushes
fires PbftClocksApart "a clock is 20 s ahead" 'peer="2"'
fires PbftDaemonDown "a standby is down" "$(on 4)"
set_clock 0
serve 4
for alert in ClocksApart DaemonDown ViewsChange; do ends Pbft$alert; done
check "none of these faults was taken for a lie" never 'alertname="PbftReplicaLies"'
done_testing
