#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster grows from four machines to seven under load. The first four are then replaced one
# by one, the last without an administrator. A replica and a client miss three of these epochs.
# Machine 5 is in userspace, and the other daemons bring up their kernel instances themselves.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# boot MACHINE [OPTION]: start the machine's daemon, always with the cluster file of its first start
boot()
{
	[ -f "$T/conf$1" ] || cp "$CONF" "$T/conf$1"
	how=--instance=$NAME
	in_kernel "$1" || how=--userspace
	background "pbftd-$1" ip netns exec "$NS$1" pbftd "$how" -c "$T/conf$1" -k "$KEYS/replica-$1.key" \
		--db "$T/db$1" --journal "$T/journal$1" --journal-size 32M ${2:+"$2"}
	eval "DAEMON_$1=$PID"
}

standbys()
{
	for machine; do
		key=$KEYS/replica-$machine.key
		pbftctl genkey "$key" >/dev/null
		echo "standby $(endpoint "$machine") $(pbftctl pubkey "$key") $(pbftctl pubkey --sign "$key")"
	done
}

# votes MACHINE...: wait until these machines vote in the epoch of $CONF, and have caught up
votes()
{
	for machine; do
		wait_until grep -qsx "$(grep '^Epoch' "$CONF")" "$T/db$machine/members/cluster.conf" || return
		name=$NAME
		in_kernel "$machine" || name=$T/db$machine
		wait_until in_ns "$machine" pbftctl wait "$name" --voting --synced --timeout 10 || return
	done
}

no_instance() { [ -z "$(in_ns "$1" pbftctl show)" ]; }

need_module
KINDS='k k k k k u k k k k k'
make_net 11
make_conf 4 CheckpointInterval=8 Window=32 Timeout=2s StatusInterval=300ms Heartbeat=3s
add_admin
for m in 0 1 2 3; do boot $m --genesis; done
check "seven machines are added as standbys" submit_change "$(standbys 4 5 6 7 8 9 10)"
records "$T/first.rec" 1 50
check "records are stored" kv load "$T/first.rec"
start_bench load 101-102 --one-socket --rate 4 --seconds 3000

for m in 4 5 6; do boot $m; done
check "four voters become seven" submit_change add 4 add 5 add 6 || exit
check "all seven voters vote" votes 0 1 2 3 4 5 6
cp "$CONF" "$T/sleeper.conf"
crash 6 KILL
for m in 0 1 2; do
	boot $((m + 7))
	check "machine $m is replaced" submit_change replace $m $((m + 7)) || exit
	check "the replaced machine's instance is removed" wait_until no_instance $m
	end "$(daemon_pid $m)"
	# shellcheck disable=SC2046 # one word a machine
	check "the running voters vote after the replacement" \
		votes $(seq $((m + 1)) 5) $(seq 7 $((m + 7)))
done
boot 6
check "a replica that missed three epochs votes again, starting from its old file" votes 6
check "a client that missed three epochs is served with its old file" \
	in_ns c pbft-kv -c "$T/sleeper.conf" -k "$KEYS/client-103.key" -t "$WAIT_MAX" \
	verify "$T/first.rec"

crash 3 KILL
boot 10
check "a change enables the automatic replacement of a failed voter" submit_change set ReplaceAfter=12s
replaced() { wait_until grep -q 'epoch 6 begins' "$T/pbftd-10.log" && ask_members members | grep "3  voter *$(endpoint 10)"; }
check "the standby replaces the crashed voter" replaced
check "the former standby votes" votes 10
kill "$BENCH"
history_suite load
check "the first records are there" kv verify "$T/first.rec"

# Compare the clients' longest wait during the epoch changes with that after a primary's death. The
# ratio is only printed. Machine 7 is voter 0, and so the first primary of each new epoch.
longest_wait() { awk '$3 - $2 > most { most = $3 - $2 } END { print most }' "$T/$1.history"; }
start_bench view 101-102 --one-socket --rate 4 --seconds 3000 --interval 1
wait_until grep -q ops/s "$T/view.log"
crash 7 KILL
check "the new members replace a dead primary" kv put last 1
kill "$BENCH"
history_suite view
diag "$(echo "$(longest_wait load) $(longest_wait view)" |
	awk '{ printf "the longest wait in five changes, over that for a dead primary: %.2f", $1 / $2 }')"
