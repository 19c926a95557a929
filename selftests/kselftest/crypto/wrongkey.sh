#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A client or a replica with a wrong key must be refused.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
make_conf 4 CheckpointInterval=16 Window=64
start_cluster k k k k
check "the cluster works" kv put alpha one

# A client that is given another client's key must detect that itself, from the cluster file.
in_ns c pbft-kv -c "$CONF" -i 100 -k "$KEYS/client-101.key" -q -t 3 put alpha no >"$T/out" 2>&1
check_is "a client refuses a key that does not match the cluster file" $? 2

# A client with a false key that matches its own copy of the cluster file must be rejected by the
# replicas.
pbftctl genkey "$T/false.key"
false_pub=$(pbftctl pubkey "$T/false.key")
true_pub=$(pbftctl pubkey "$KEYS/client-100.key")
awk -v t="$true_pub" -v f="$false_pub" '{ i = index($0, t); if (i) $0 = substr($0, 1, i - 1) f; print }' \
	"$CONF" >"$T/false.conf"
before=$(counter 1 drop_mac)
in_ns c pbft-kv -c "$T/false.conf" -i 100 -k "$T/false.key" -q -t 3 put alpha forged >/dev/null 2>&1
check_is "a client with a forged key gets no answer" $? 3
after=$(counter 1 drop_mac)
[ "${after:-0}" -gt "${before:-0}" ]
ok $? "the forged client's messages are counted (${before:-none} to ${after:-none})"
check_is "the forged client's put has no effect" "$(kv get alpha)" one

# Restart replica 3 with a key that the others do not have for it. They must drop its messages.
in_ns 3 pbftctl del "$NAME"
end "$(daemon_pid 3)"
rm -rf "$T/$NAME-db3"
pub3=$(pbftctl pubkey "$KEYS/replica-3.key")
awk -v t="$pub3" -v f="$false_pub" '{ i = index($0, t); if (i) $0 = substr($0, 1, i - 1) f; print }' \
	"$CONF" >"$T/false3.conf"
check "replica 3 is set up with a key that its peers do not know" \
	in_ns 3 pbftctl setconf "$NAME" "$T/false3.conf" --key "$T/false.key"
check "the replica with the wrong key comes up" kernel_up 3
before=$(counter 1 drop_mac)
check "a put succeeds with the three correct replicas" kv put beta two
check_is "a get returns the right value with the three correct replicas" "$(kv get beta)" two
mac_drops()
{
	[ "$(counter 1 drop_mac)" -gt "${before:-0}" ]
}
check "a peer drops the messages of the replica with the wrong key" wait_until mac_drops
check_is "the replica with the wrong key has executed nothing" "$(field 3 last_exec)" 0
