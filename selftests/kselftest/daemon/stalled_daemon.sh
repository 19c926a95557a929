#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A loaded primary keeps proposing while its daemon stalls, and the backups answer the clients.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbft-bench

# puts COUNT: the clients share a socket, so that their requests arrive in bursts
puts()
{
	in_ns c pbft-bench -c "$CONF" --keys "$KEYS" --clients 100-115 --one-socket -w put \
		-n "$1" --warmup 0 -t "$DEADLINE" >/dev/null
}

# Succeed if a run has batches of four requests, which the primary takes for load.
loaded()
{
	had=$(counter 0 batches)
	puts 128 && [ $(($(counter 0 batches) - had)) -le 32 ]
}

CLIENTS=100-115
make_net 4
make_conf 4 Timeout=600s TimeoutMax=600s Heartbeat=600s
start_cluster k k k k
check "the primary is under load" wait_until loaded
kill -STOP "$(daemon_pid 0)"
check "puts complete while the primary's daemon is stopped" puts 32
check "the primary has kept its view" field_is 1 view = 0
kill -CONT "$(daemon_pid 0)"
check "all replicas have executed the same batches" wait_until agree head 0 1 2 3
