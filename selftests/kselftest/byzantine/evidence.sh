#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Replica 2 lies about its votes, pages and checkpoints. The metrics of the kernel replicas must
# count each kind against it, and nothing against another replica.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

PBFTD_OPTIONS="--metrics 9700"

start_liar()
{
	background "pbftd-$NAME-2" ip netns exec "${NS}2" env LIES="$1" two-faced-pbftd --userspace \
		-c "$CONF" -k "$KEYS/replica-2.key" --db "$T/$NAME-db2" --journal "$T/journal" \
		--journal-size 16M --genesis
	DAEMON_2=$PID
}

has() { in_ns "$1" busybox wget -q -O "$T/page" http://127.0.0.1:9700/metrics && grep -q "$2" "$T/page"; }
counts() { has "$1" "^pbft_peer_evidence_total{peer=\"2\",kind=\"$2\"} [1-9]"; }
write_until_counted() { kv put key value && counts "$@"; }
spares_others() { has "$1" ^pbft_peer_evidence && ! grep '^pbft_peer_evidence.*peer="[^2].* [1-9]' "$T/page"; }

# A replica drops the votes that come after its batch has committed, and the faulty replica may
# always be the slowest. So let replica 0 hear only that one for one write.
counts_vote()
{
	cut_off 1 0 && cut_off 3 0 || return
	kv put key value
	heal
	counts 0 vote
}

# Let the daemon of replica 3 miss more than a window of writes, so that it fetches their pages.
fetches_forged_page()
{
	end "$(daemon_pid 3)"
	for n in $(seq 24); do kv put "key-$n-$(now)" value || return; done
	start_daemon 3
	wait_until has 3 '^pbft_ready 1' && counts 3 page
}

need two-faced-pbftd busybox
make_net 4
make_conf 4 CheckpointInterval=4 Window=8
start_liar votes,pages
start_cluster k k x k
check "a kernel replica is ready" wait_until has 0 '^pbft_ready 1'
check "it counts contradictory votes" wait_until counts_vote
check "its daemon logs them" wait_until daemon_logged 0 'replica 2 has sent contradictory messages'
check "it does not count them as wrong checkpoints" has 0 'peer="2",kind="checkpoint"} 0'
check "its daemon counts forged pages" wait_until fetches_forged_page

end "$(daemon_pid 2)"
start_liar checkpoints
for id in 0 1 3; do
	check "replica $id counts wrong checkpoints" wait_until write_until_counted $id checkpoint
	check "replica $id names no correct replica" spares_others $id
done
