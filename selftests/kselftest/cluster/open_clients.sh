#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# With OpenClients = yes, replicas in the kernel serve a client that nobody has registered.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

open() { in_ns c pbft-kv -c "$CONF" -t "$WAIT_MAX" --open "$@"; }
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
check "an open client stores a value" open -k "$T/key" cas greeting - hello
check_is "the open client reads its value" "$(open -k "$T/key" get greeting)" hello
check "an open client with a fresh key does not find another's value" \
	refused 'no such key' open get greeting
check_is "a registered client finds the open client's value under its public key" \
	"$(kv get "open/$(pbftctl pubkey --sign "$T/key")/greeting")" hello
check "showconf prints OpenClients = yes" has_line
check "OpenClients cannot change while the replica is up" refused 'OpenClients cannot change' \
	in_ns 1 pbftctl syncconf "$NAME" "$T/closed.conf"
boot 3 "$T/closed.conf"
check "show names a replica that lacks OpenClients" \
	wait_until shows 1 'replica 3 has OpenClients = '
