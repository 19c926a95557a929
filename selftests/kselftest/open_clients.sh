#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With OpenClients = yes, replicas in the kernel serve a client that nobody has registered.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../lib.sh"

open() { in_ns c pbft-kv -c "$CONF" -t "$PATIENCE" --open "$@"; }
has_line() { in_ns 1 pbftctl showconf "$NAME" | grep -qx 'OpenClients = yes'; }

need_module
KINDS='k k k k'
make_net 4
make_conf 4 OpenClients=yes
grep -v OpenClients "$CONF" >"$T/closed.conf"
pbftctl genkey "$T/key" >/dev/null

# boot I FILE: start the daemon of replica I, which brings up its kernel instance from this cluster
# file
boot()
{
	background "pbftd-$1" ip netns exec "$NS$1" pbftd -i "$NAME" -c "$2" -k "$KEYS/replica-$1.key" \
		--db "$T/db$1" --genesis
}

for m in 0 1 2; do boot $m "$CONF"; done
check "an open client stores" open -k "$T/key" cas greeting - hello
check_is "and reads" "$(open -k "$T/key" get greeting)" hello
check "a fresh key does not find it" refused 'no such key' open get greeting
check_is "a registered client does, by the public key" \
	"$(kv get "open/$(pbftctl pubkey --sign "$T/key")/greeting")" hello
check "showconf has the line" has_line
check "it stays while the replica is up" refused 'OpenClients cannot change' \
	in_ns 1 pbftctl syncconf "$NAME" "$T/closed.conf"
boot 3 "$T/closed.conf"
check "a replica without it is named" wait_until shows 1 'replica 3 has OpenClients = '
