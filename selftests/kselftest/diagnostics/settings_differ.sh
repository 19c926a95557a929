#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# One kernel replica has a different checkpoint interval, epoch, MAC or member list. Both sides must
# report that, and pbftctl wait must not consider the replica synced.
# shellcheck source-path=SCRIPTDIR disable=SC2317 # functions are called by name
. "$(dirname "$0")/../../lib.sh"

# odd_one KEY VALUE [TEXT]: start replica 3 with this setting changed, and with TEXT appended to its
# cluster file
odd_one()
{
	same=$CONF
	CONF=$T/other.conf
	awk -F ' *= *' -v key="$1" -v value="$2" '
		/^\[/ { section++ }
		section == 1 && $1 == key { next }
		{ print }
		/^\[Cluster\]/ { print key " = " value }' "$same" >"$CONF"
	printf '%b' "${3-}" >>"$CONF"
	kernel_setconf 3 && kernel_up 3 --genesis && start_daemon 3
	status=$?
	CONF=$same
	return $status
}

logged()
{
	kernel_logged "instance $NAME: $1"
}

# names I PATTERN: wait until replica I's daemon log, pbftctl show and pbftctl wait all match
# PATTERN
names()
{
	wait_until daemon_logged "$@" && wait_until shows "$@" &&
		wait_until wait_reports "$1" --synced "$2"
}

# next_one KEY VALUE [TEXT]: remove replica 3 with its database, and start it again by odd_one
next_one()
{
	crash 3
	rm -rf "$T/$NAME-db3"
	odd_one "$@"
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
check "replica 3 starts with another CheckpointInterval" odd_one CheckpointInterval 32
check "show on a peer reports the different CheckpointInterval" \
	wait_until shows 0 'replica 3 has CheckpointInterval = 32, this one 16'
check "show on replica 3 reports the different CheckpointInterval" \
	wait_until shows 3 'has CheckpointInterval = 16, this one 32'
check "the kernel's log reports the different CheckpointInterval" \
	wait_until logged \
	'settings mismatch: replica 3 has CheckpointInterval = 32, but this replica has 16'
in_ns 3 pbftctl wait "$NAME" --synced --timeout 1 2>"$T/err"
check_is "wait --synced times out on the misconfigured replica" $? 3
check "wait --synced names the different CheckpointInterval" grep -q 'CheckpointInterval' "$T/err"
check "replica 3 starts with another Epoch" next_one Epoch 9
check "the kernel's log reports that messages of the other epoch are dropped" \
	wait_until logged \
	'epoch mismatch: node 3 has epoch 9, but this replica has epoch 1: its messages are dropped'
check "replica 3 starts with another Mac" next_one Mac siphash128
check "log, show and wait of a peer report the different Mac" \
	names 0 '3 has Mac = siphash128, this one hmac(sha256)'
check "log, show and wait of replica 3 report the different Mac" \
	names 3 'Mac = hmac(sha256), this one siphash128'
pbftctl genkey "$T/new.key"
check "replica 3 starts with another member list" next_one Epoch 1 \
	"[Replica]\nId = 4\nPublicKey = $(pbftctl pubkey "$T/new.key")\nEndpoint = $(endpoint 4)\n"
check "log, show and wait of a peer report the different member list" \
	names 0 '3 has a different membership: 5 replicas, this one 4'
check "log, show and wait of replica 3 report the different member list" \
	names 3 'a different membership: 4 replicas, this one 5'
printf '[Client]\nId = 200\nPublicKey = %s\n' "$(head -c 44 "$KEYS/replica-0.key")" | cat "$CONF" - >"$T/leak"
check "syncconf refuses a cluster file that contains the private key" \
	refused 'private key' in_ns 0 pbftctl syncconf "$NAME" "$T/leak"
check "the other three replicas still serve" kv put alpha two
