#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Healthy operation raises nothing. The rules have their real durations here, which a busy machine
# does not exceed. No alert may fire, and after each operation none may remain pending, because that
# one would fire in time.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

use() { post kv/put '{"key":"aw==","value":"dg=="}' && post kv/range '{"key":"aw=="}'; }

# take_turn N METHOD: wait for a lock or an election with the lease N, and keep it for a second
take_turn()
{
	post lease/grant "{\"ID\":$1,\"TTL\":120}" && post "$2" "{\"name\":\"bg==\",\"lease\":$1}" &&
		sleep 1 && post lease/revoke "{\"ID\":$1}"
}

take_turns()
{
	workers=''
	for n in 1 2 3 4; do
		take_turn "$n" "$1" >"turn.$n" &
		workers="$workers $!"
	done
	# shellcheck disable=SC2086 # several words
	wait $workers
	[ "$(grep -l '"key"' turn.? | wc -l)" = 4 ]
}

rolling_restart()
{
	for n in 0 1 2 3 4; do
		stop "$n" && use >out && serve "$n" && votes 0 1 2 3 || return
		within 120 holds "up{$(on "$n")} == 1 and timestamp(up) > $(date +%s.%N)" || return
	done
}

init_cluster
for n in 0 1 2 3; do serve $n; done
votes 0 1 2 3 || bail "the cluster does not start"
ctl invite "$(machine 4)" || bail "$(cat err)"
serve 4
gateway etcd
monitor 5 etcd
check "the standby has metrics" holds "pbft_standby{$(on 4)} == 1"
check "promtool accepts them" sh -c "curl -sf --noproxy '*' $(pages 4)/metrics | promtool check metrics"
check "an idle cluster with a standby raises nothing" calm

check "workers wait for a lock" take_turns lock/lock
check "and for an election" take_turns election/campaign
check "that raises nothing" calm

# A call may wait for a second from here on. That is pending for five minutes, and then ends.
ignored="$ignored|PbftEtcdSlow"
check "all machines restart in turn" rolling_restart
check "and once more" rolling_restart
check "that raises nothing" calm

agree replace 2 4 && votes 4 && use >out
ok $? "the standby replaces a voter" err
check "that raises nothing" calm
check "the former voter is a standby" holds "pbft_standby{$(on 2)} == 1"
agree add 4 && votes 2 && use >out
ok $? "a fifth voter is added" err
check "that raises nothing" calm
check "all five are ready" holds 'sum(pbft_ready) == 5'
check "the gateway has checked all of them" \
	within 120 holds 'count(pbft_client_compared_replies_total > 0) == 5'
done_testing
