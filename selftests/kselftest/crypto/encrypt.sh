#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With Encrypt = yes, kernel and userspace replicas and their clients must agree, also when keys are
# rotated or the clocks jump. Forged, replayed and unencrypted datagrams must be dropped and
# counted.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need udp-fuzz tc
rises()
{
	[ "$(counter "$1" "$2")" -gt "${3:-0}" ]
}

make_net 4
# The timeout is long, so that a slow machine causes no view change.
make_conf 4 Encrypt=yes "Mac=hmac(sha256)" ReadOnly=yes CheckpointInterval=16 Window=64 \
	Timeout=60s ClockSkew=0
start_cluster k u k k
check_is "showconf prints Encrypt = yes" \
	"$(in_ns 0 pbftctl showconf "$NAME" | grep '^Encrypt')" "Encrypt = yes"
client_suite 100
large=$(seq 1 9000 | tr '\n' ' ')
check "a value of several fragments is stored" kv put large "$large"
check "a value of several fragments is read" [ "$(kv get large)" = "$large" ]
check "a replica rotates its keys" in_ns 0 pbftctl rotate-key "$NAME" 1
check "a put succeeds after the key rotation" kv put gamma three
agree_suite 0 1 2 3
for id in 0 2 3; do
	check_is "replica $id dropped nothing for an unknown key, a bad MAC or a replay" \
		"$(fields $id drop_key drop_mac drop_replay)" "0 0 0"
done
check "a replica skips key generations" in_ns 2 pbftctl rotate-key "$NAME" 9
check "a put succeeds after key generations were skipped" kv put delta four
check "a peer follows the skip of key generations" wait_until rises 3 key_changes 1

# Test clock jumps only in a guest of scripts/vm, which has load-pbft, because this sets the time of
# the whole machine.
if command -v load-pbft >/dev/null; then
	for step in 1024 1024 100000 -102048; do
		date -s "@$(($(date +%s) + step))" >/dev/null
		check "a put succeeds after the clocks have moved by $step s" \
			kv put clock "step $step"
	done
	agree_suite 0 1 2 3
fi

if in_ns c tc qdisc add dev eth0 root netem duplicate 100% 2>/dev/null; then
	check "a put succeeds although each datagram of the client is sent twice" \
		kv put epsilon five
	check "duplicated datagrams are dropped as replays" wait_until rises 0 drop_replay
	in_ns c tc qdisc del dev eth0 root
else
	skip "replays are dropped" "no netem"
fi

before=$(counter 0 drop_mac)
check "a sender without keys sends datagrams" \
	in_ns c udp-fuzz --cluster "$CONF" --garbage --count 2000
check "datagrams from a sender without keys fail authentication" \
	wait_until rises 0 drop_mac $((before + 20))

sed '/^Encrypt/d' "$CONF" >"$T/plain.conf"
in_ns c pbft-kv -c "$T/plain.conf" -i 101 -k "$KEYS/client-101.key" -t 5 get large >"$T/out" 2>&1
check "a client without Encrypt reports why it gets no answer" grep -q 'has Encrypt = no' "$T/out"
check "a replica counts the plaintext datagrams that it drops" rises 0 drop_plaintext

crash 3
rm -rf "$T/$NAME-db3"
check "a replica is set up without Encrypt" \
	in_ns 3 pbftctl setconf "$NAME" "$T/plain.conf" --key "$KEYS/replica-3.key"
check "the replica without Encrypt comes up" kernel_up 3
check "the replica without Encrypt drops encrypted datagrams" wait_until rises 3 drop_encrypted
check "the replica without Encrypt logs the mismatch" \
	kernel_logged 'has Encrypt = yes, unlike this replica'
check_is "the replica without Encrypt has executed nothing" "$(field 3 last_exec)" 0

in_ns 3 pbftctl down "$NAME"
check "the replica is set up with Encrypt again" kernel_setconf 3
check "the replica comes up with Encrypt again" kernel_up 3
start_daemon 3
check "records are stored after the replica has rejoined" kv load "$T/many.rec"
agree_suite 0 1 2 3
