#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# An upgrade from the previous release raises nothing. Each upgraded replica has
# fallen behind, and fetches large pages from peers of both releases. The rules have their real durations.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

write() { for i in $(seq 40); do app put "key-$1-$i" "$value" || return; done; }
has_fetched() { within 120 holds "pbft_state_fetches_total{$(on "$1")} > 0 and pbft_ready == 1"; }

upgrade()
{
	stop "$1" && write "$1" || return
	sed -i "s|^pbftd |$bin/pbftd |" "command.$1"
	serve "$1" && votes 0 1 2 3 && has_fetched "$1"
}

build_release previous pbftctl || skip_all "this tree has no history"
PATH=$old:$PATH value=$(printf '%8000s' v)
init_cluster
for n in 0 1 2 3; do serve $n; done
{ votes 0 1 2 3 && write first; } || bail "the cluster does not start"
gateway etcd
monitor 4 etcd
check "a cluster of $old_version raises nothing" calm
for n in 3 2 1 0; do
	check "replica $n is upgraded, and catches up" upgrade $n
	check "that raises nothing" calm
done
done_testing
