#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With Encrypt = yes, kernel and userspace replicas and their clients must agree, also when keys are
# rotated or the clocks jump. Forged, replayed and unencrypted datagrams must be dropped and
# counted.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../lib.sh"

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
check_is "the file comes back with Encrypt" \
	"$(in_ns 0 pbftctl showconf "$NAME" | grep '^Encrypt')" "Encrypt = yes"
client_suite 100
large=$(seq 1 9000 | tr '\n' ' ')
check "put in fragments" kv put large "$large"
check "get in fragments" [ "$(kv get large)" = "$large" ]
check "a replica changes its keys" in_ns 0 pbftctl rotate-key "$NAME" 1
check "put" kv put gamma three
agree_suite 0 1 2 3
for id in 0 2 3; do
	check_is "replica $id dropped nothing for key, MAC or as a replay" \
		"$(fields $id drop_key drop_mac drop_replay)" "0 0 0"
done
check "a replica skips generations" in_ns 2 pbftctl rotate-key "$NAME" 9
check "put" kv put delta four
check "and the others follow" wait_until rises 3 key_changes 1

# Test clock jumps only in a guest of scripts/vm, which has load-pbft, because this sets the time of
# the whole machine.
if command -v load-pbft >/dev/null; then
	for step in 1024 1024 100000 -102048; do
		date -s "@$(($(date +%s) + step))" >/dev/null
		check "put after the clocks have moved by $step s" kv put clock "step $step"
	done
	agree_suite 0 1 2 3
fi

if in_ns c tc qdisc add dev eth0 root netem duplicate 100% 2>/dev/null; then
	check "put, with every datagram of the client sent twice" kv put epsilon five
	check "the copies are dropped as replays" wait_until rises 0 drop_replay
	in_ns c tc qdisc del dev eth0 root
else
	ok 0 "replays are dropped # SKIP no netem"
fi

before=$(counter 0 drop_mac)
check "datagrams without the keys" in_ns c udp-fuzz --cluster "$CONF" --garbage --count 2000
check "are dropped for their tags" wait_until rises 0 drop_mac $((before + 20))

sed '/^Encrypt/d' "$CONF" >"$T/plain.conf"
in_ns c pbft-kv -c "$T/plain.conf" -i 101 -k "$KEYS/client-101.key" -t 5 get large >"$T/out" 2>&1
check "a client without Encrypt is told why it gets no answer" grep -q 'has Encrypt = no' "$T/out"
check "and its datagrams are counted" rises 0 drop_plaintext

crash 3
rm -rf "$T/$NAME-db3"
check "a replica is set up without Encrypt" \
	in_ns 3 pbftctl setconf "$NAME" "$T/plain.conf" --key "$KEYS/replica-3.key"
check "it comes up" kernel_up 3
check "it drops what the others send" wait_until rises 3 drop_encrypted
check "and logs why" sh -c 'dmesg | grep -q "has Encrypt = yes, unlike this one"'
check_is "it has learnt nothing" "$(field 3 last_exec)" 0

in_ns 3 pbftctl down "$NAME"
check "with the right file" kernel_setconf 3
check "it comes up again" kernel_up 3
start_daemon 3
check "more load" kv load "$T/many.rec"
agree_suite 0 1 2 3
