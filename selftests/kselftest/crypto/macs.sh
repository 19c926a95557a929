#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With HMAC-SHA256 and without encryption, kernel and userspace replicas and their client
# must agree, rotate their keys, and reject a node that uses another MAC.
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/../../lib.sh"

make_net 4
# The timeout is long, so that a slow machine causes no view change.
plain_conf 4 "Mac=hmac(sha256)" CheckpointInterval=16 Window=64 Timeout=60s
start_cluster k u k u
check_is "show prints the MAC of the cluster file" "$(field 0 mac)" "hmac(sha256)"
client_suite 100
check "a replica rotates its keys" in_ns 0 pbftctl rotate-key "$NAME" 1
check "a put succeeds after the key rotation" kv put gamma three
agree_suite 0 1 2 3
for id in 0 2; do
	check_is "replica $id dropped nothing for an unknown key or a bad MAC" \
		"$(fields $id drop_key drop_mac)" "0 0"
done
check_is "showconf prints the Mac setting" \
	"$(in_ns 0 pbftctl showconf "$NAME" | grep '^Mac')" "Mac = hmac(sha256)"

# Restart replica 2 with the default MAC. It and the others must drop each other's messages.
crash 2
rm -rf "$T/$NAME-db2"
sed '/^Mac/d' "$CONF" >"$T/default.conf"
check "a replica is set up without the Mac setting" \
	in_ns 2 pbftctl setconf "$NAME" "$T/default.conf" --key "$KEYS/replica-2.key"
check_is "a replica without the Mac setting uses siphash128" "$(field 2 mac)" siphash128
check "the replica with the different MAC comes up" kernel_up 2
mac_drops()
{
	[ "$(counter "$1" drop_mac)" -gt 0 ]
}
check "a put succeeds although one replica has a different MAC" kv put delta four
check "the replica with the different MAC drops its peers' messages" wait_until mac_drops 2
check "a peer drops the messages of the replica with the different MAC" wait_until mac_drops 0
check "a peer names the different MAC" wait_until shows 0 '2 is rejected: it has Mac = siphash128'
check_is "a get succeeds although one replica has a different MAC" "$(kv get delta)" four
check_is "the replica with the different MAC has executed nothing" "$(field 2 last_exec)" 0

# names_key I KEY OTHER: restart replica 2 with this private key, and with a new public key for
# replica I in its file. doctor must say that I's key differs from the one in the file of OTHER.
names_key()
{
	in_ns 2 pbftctl del "$NAME"
	sed "s|$(pbftctl pubkey "$KEYS/replica-$1.key")|$(pbftctl pubkey "$T/new.key")|" "$CONF" \
		>"$T/other.conf"
	in_ns 2 pbftctl setconf "$NAME" "$T/other.conf" --key "$2" && kernel_up 2 &&
		wait_until doctor_says "key of replica $1 does not match .* file of replica $3"
}

doctor_says() { in_ns 0 pbftctl doctor --time 1 | grep -q "$1"; }

pbftctl genkey "$T/new.key" >/dev/null
check "doctor names a peer whose key does not match" names_key 2 "$T/new.key" 0
check "doctor names a peer that has a wrong key for this replica" \
	names_key 0 "$KEYS/replica-2.key" 2
