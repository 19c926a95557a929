#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Kernel replicas rotate their keys under load. The other replicas and the client must follow
# without dropping a message. An immediate second rotation may cost retransmissions, but nothing
# else.
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/../../lib.sh"

make_net 4
# The timeout is long, so that a slow machine causes no view change.
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s
start_cluster k k k u
check "a value is stored" kv put alpha one
start_load one 101 400
check "load is under way" wait_until acked_reach one 30
for generation in 1 2; do
	for id in 0 1 2; do
		check "replica $id rotates to key generation $generation" \
			in_ns $id pbftctl rotate-key "$NAME" $generation
	done
	check "the load goes on" wait_until acked_reach one $((generation * 150))
	[ $generation -eq 1 ] || continue
	for id in 0 1 2; do
		check_is "replica $id dropped nothing for an unknown key or a bad MAC" \
			"$(fields $id drop_key drop_mac)" "0 0"
	done
done
check "the load ends without an error" wait_load
check "all records of the load are stored" kv verify "$T/one.rec"
check_is "show prints the generation" "$(field 1 key_id)" 2
for id in 0 1 2; do
	check_is "replica $id dropped nothing for a bad MAC" "$(field $id drop_mac)" 0
done
check_is "no view change has occurred" "$(field 0 view)" 0
in_ns 0 pbftctl rotate-key "$NAME" 1 2>"$T/err"
check_is "an older generation is refused" "$(cat "$T/err")" \
	"pbftctl rotate-key: $NAME: key generation 1 is older than 2: others would refuse it"

# The rest of this test checks the highest key generation, 255. Once a replica uses it, its peers
# must expire generation 254 like any other old generation.
rises()
{
	[ "$(field 0 "$1")" -gt "$2" ]
}

# begin_with GENERATION COUNTER: restart replica 3 with this key generation, and wait until this
# counter of replica 0 rises
begin_with()
{
	end "$(daemon_pid 3)" TERM
	before=$(field 0 "$2")
	rm -rf "$T/$NAME-db3"
	start_user 3 --generation "$1"
	wait_until rises "$2" "$before"
}

check "a peer accepts key generation 254" begin_with 254 key_changes
check "a peer accepts the last key generation, 255" begin_with 255 key_changes
check "a peer rejects key generation 254 after 255" begin_with 254 drop_key
end "$(daemon_pid 3)" TERM
agree_suite 0 1 2
