#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# One kernel replica has another checkpoint interval, then another epoch. Both sides name it, and
# wait does not call it synced.
# shellcheck source-path=SCRIPTDIR disable=SC2317 # functions are called by name
. "$(dirname "$0")/../lib.sh"

# odd_one KEY VALUE: replica 3 begins anew with that setting
odd_one()
{
	same=$CONF
	CONF=$T/other.conf
	awk -F ' *= *' -v key="$1" -v value="$2" '
		/^\[/ { section++ }
		section == 1 && $1 == key { next }
		{ print }
		/^\[Cluster\]/ { print key " = " value }' "$same" >"$CONF"
	kernel_setconf 3 && kernel_up 3 --genesis && start_daemon 3
	status=$?
	CONF=$same
	return $status
}

shows()
{
	in_ns "$1" pbftctl show "$NAME" | grep -q -e "$2"
}

logged()
{
	dmesg | grep -q -e "instance $NAME: $1"
}

make_net 4
make_conf 4 CheckpointInterval=16 Window=64
KINDS='k k k k'
need pbftctl pbftd pbft-kv
need_module
for i in 0 1 2; do
	if ! kernel_setconf $i || ! kernel_up $i --genesis || ! start_daemon $i; then
		bail "replica $i"
	fi
done
check "three replicas work" kv put alpha one
check "the fourth has another interval" odd_one CheckpointInterval 32
check "the others show it" wait_until shows 0 'replica 3 has CheckpointInterval = 32, this one 16'
check "and so does the replica itself" wait_until shows 3 'has CheckpointInterval = 16, this one 32'
check "the kernel's log names it" \
	wait_until logged 'replica 3 has CheckpointInterval = 32, this one 16'
in_ns 3 pbftctl wait "$NAME" --synced --timeout 1 2>"$T/err"
check_is "it is not called synced" $? 3
check "and wait says why" grep -q 'CheckpointInterval' "$T/err"
crash 3
rm -rf "$T/$NAME-db3"
check "the fourth has another epoch" odd_one Epoch 9
check "the kernel's log says that it is not heard" \
	wait_until logged 'node 3 has epoch 9, this one 1, and is not heard'
check "the others still work" kv put alpha two
