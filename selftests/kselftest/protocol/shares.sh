#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Kernel and userspace replicas limit a role to its share, with a primary of either kind.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

PBFTD_OPTIONS="--service mvcc"
PUTS=30

bench() { in_ns c pbft-bench -c "$CONF" --keys "$KEYS" --mvcc -w put --key-space 4 --warmup 0 "$@"; }

has_rested() { [ "$(counter 2 rests)" -gt "$1" ]; }

# Without a share, each put would wait for about as many of the role's as that has outstanding.
waits_little()
{
	wait_until has_rested $(($(counter 2 rests) + 2)) && first=$(kv revision) &&
		bench --clients 100 --ops $PUTS >/dev/null || return
	# The role also writes while these programs start and end, when nobody waits.
	between=$(kv log --rev $((first + 1)) | awk -F '\t' -v puts=$PUTS '
		$3 == 100 { own++; between = heavy }
		$3 == 101 && own { heavy++ }
		END { if (own != puts) exit 1; print between + 0 }') || return
	diag "$between puts of the role beside $PUTS others"
	[ "$between" -le $((3 * PUTS)) ]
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

check "with a kernel primary, another client waits little" waits_little
check "no backup has suspected it" [ "$(field 2 view)" -eq 0 ]
check "the primary hands over" in_ns 0 pbftctl down "$NAME"
wait_until kv put other 1 || bail "no other primary takes over"
view=$(field 2 view)
check "with a userspace primary, another client waits little" waits_little
check "the kernel backup has not suspected it" [ "$(field 2 view)" -eq "$view" ]
