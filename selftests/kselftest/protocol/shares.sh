#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Kernel and userspace replicas limit a role to its share, with a primary of either kind.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

PBFTD_OPTIONS="--service mvcc"
PUTS=30

bench() { in_ns c pbft-bench -c "$CONF" --keys "$KEYS" --mvcc -w put --key-space 4 --warmup 0 "$@"; }

has_rested() { [ "$(counter 2 rests)" -gt "$1" ]; }

# Another client is served, and each batch of the role is followed by the rest that it has earned.
# That is 99 times the price of its bytes, or at least 11 ms for each put. The log has the time at
# which each batch was proposed. A busy machine only makes the gaps longer, so it can hide a missing
# rest; pbft-sim-keys checks the rests in simulated time.
role_rests()
{
	first=$(kv revision) && rests=$(counter 2 rests) &&
		bench --clients 100 --ops $PUTS >/dev/null && wait_until has_rested $((rests + 60)) &&
		kv log --rev $((first + 1)) >"$T/log" || return
	awk -F '[\tT:Z]' '
		$7 != 101 { next }
		{ now = 1000 * (3600 * $3 + 60 * $4 + $5) }
		puts && now != then {
			batches++
			early += (now - then + 86400000) % 86400000 < 11 * puts
			puts = 0
		}
		{ then = now; puts++ }
		END {
			printf "# %d of %d batches of the role came early\n", early, batches
			exit early || !batches
		}' "$T/log"
}

need_module
KINDS='k u k u'
make_net 4
make_conf 4 ReadOnly=yes CheckpointInterval=8 Window=32 Timeout=8s
add_admin
for i in 0 1 2 3; do
	case $i in 0 | 2) where="-i $NAME" ;; *) where="--userspace --status $T/$NAME-status$i" ;; esac
	# shellcheck disable=SC2086 # options and their values
	background "pbftd-$NAME-$i" ip netns exec "$NS$i" pbftd $where -c "$CONF" $PBFTD_OPTIONS \
		-k "$KEYS/replica-$i.key" --db "$T/db$i" --journal "$T/journal$i" --journal-size 32M --genesis
done
wait_until daemon_logged 0 'cluster version is now' || bail "the cluster does not begin"
check "a role gets a share" submit_change allow heavy write '*' assign 101 heavy share heavy 1
background heavy ip netns exec "${NS}c" pbft-bench -c "$CONF" --keys "$KEYS" --clients 101 --mvcc -w put \
	--key-space 4 --value-size 12000 --depth 64 --seconds 3600 --timeout 3600

check "with a kernel primary, the role rests after each batch" role_rests
check "no backup has suspected it" [ "$(field 2 view)" -eq 0 ]
check "the primary hands over" in_ns 0 pbftctl down "$NAME"
wait_until kv put other 1 || bail "no other primary takes over"
view=$(field 2 view)
check "with a userspace primary, the role rests after each batch" role_rests
check "the kernel backup has not suspected it" [ "$(field 2 view)" -eq "$view" ]
