#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The module's read cache serves a client with a role, but never with another client's results.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

app() { in_ns c pbft-kv -c "$CONF" -k "$KEYS/client-101.key" -q -t "$WAIT_MAX" "$@"; }

is_cached()
{
	had=$(counter 1 reads_cached)
	"$@" >/dev/null && [ "$(counter 1 reads_cached)" -gt "$had" ]
}

# The other replicas could outvote a cache that has answered, so look at its counter too. A
# retransmission may find the refusal itself in the cache, until the next write, so callers retry.
is_refused()
{
	kv put other 1 || return
	had=$(counter 1 reads_cached)
	app "$@" 2>&1 | grep 'the role app has no read' && [ "$(counter 1 reads_cached)" -eq "$had" ]
}

need_module
KINDS='k k k k'
make_net 4
make_conf 4 ReadOnly=yes CheckpointInterval=8 Window=32
add_admin
for i in 0 1 2 3; do
	background "pbftd-$i" ip netns exec "$NS$i" pbftd -i "$NAME" -c "$CONF" --service mvcc \
		-k "$KEYS/replica-$i.key" --db "$T/db$i" --journal "$T/journal$i" --journal-size 32M --genesis
done
wait_until has_roles || bail "cluster version 3 does not begin"
check "a client gets a role" submit_change allow app write a assign 101 app
{ kv put secret 1 && app put a 1; } || bail "the clients cannot write"
for read in get range; do
	check "the cache answers an unrestricted $read" wait_until is_cached kv $read secret
	check "it answers the role's $read" wait_until is_cached app $read a
	check "it does not give the role the other result" retry "$WAIT_MAX" is_refused $read secret
done
check "the permission is withdrawn" submit_change disallow app a
wait_until agree head 0 1 2 3 || bail "a replica lags"
check "its cached result is gone" is_refused get a
