# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash disable=SC2034,SC2153,SC2154 # a part of lib.sh
# lib-clients.sh: client workloads for the test clusters, and checks that clients and replicas
# agree afterwards. Sourced by lib.sh.

# kv ARGUMENT...: run pbft-kv as client 100
kv()
{
	in_ns c pbft-kv -c "$CONF" -i 100 -k "$KEYS/client-100.key" -q -t "$WAIT_MAX" "$@"
}

# kv_as CLIENT ARGUMENT...: run pbft-kv as this client
kv_as()
{
	client=$1
	shift
	in_ns c pbft-kv -c "$CONF" -i "$client" -k "$KEYS/client-$client.key" -q \
		-t "$WAIT_MAX" "$@"
}

# records FILE FIRST LAST [BYTES]: write records for pbft-kv load, with values of BYTES bytes
records()
{
	filling=$(head -c "${4:-40}" /dev/zero | tr '\0' .)
	seq "$2" "$3" | sed "s/.*/key-&\tvalue of & $filling/" >"$1"
}

# null_with_answers [fail]: start three replicas with the null service, and run the test program
# nl-answers as the daemon of a fourth. The heartbeat interval is short, so that batches are ordered
# even without clients.
null_with_answers()
{
	make_net 4
	make_conf 4 CheckpointInterval=8 Window=64 Heartbeat=20ms
	KINDS="n n n x"
	for id in 0 1 2; do
		check "replica $id starts with the null service" start_null "$id" --genesis
	done
	start_load one 100 300
	run_tap in_ns 3 nl-answers "$CONF" "$KEYS/replica-3.key" 3 "$@"
	check "the load ends without an error" wait_load
	check "no replica stopped" running 0 1 2
}

# start_load NAME CLIENT COUNT [BYTES]: load records in the background; LOAD is its pid,
# acknowledged keys go to $T/NAME.acked
start_load()
{
	records "$T/$1.rec" 1 "$3" "${4:-}"
	: >"$T/$1.acked"
	background "$1" ip netns exec "${NS}c" pbft-kv -c "$CONF" -i "$2" \
		-k "$KEYS/client-$2.key" -q -t "$WAIT_MAX" --acked "$T/$1.acked" \
		load "$T/$1.rec"
	LOAD=$PID
}

# The background process of start_long_load: it loads new records in rounds. After end_long_load it
# runs one more round, and exits.
load_rounds()
{
	trap 'kill $! 2>/dev/null; exit 1' TERM
	sent=0 last=
	until [ -n "$last" ]; do
		[ ! -e "$T/$1.enough" ] || last=yes
		records "$T/$1.round" $((sent + 1)) $((sent + $3))
		cat "$T/$1.round" >>"$T/$1.rec"
		ip netns exec "${NS}c" pbft-kv -c "$CONF" -i "$2" -k "$KEYS/client-$2.key" -q \
			-t "$WAIT_MAX" --acked "$T/$1.acked" load "$T/$1.round" &
		wait $! || return 1
		sent=$((sent + $3))
	done
}

# start_long_load NAME CLIENT COUNT: like start_load, but load COUNT new records repeatedly, so
# that the load outlasts a test that is slow to inject its fault
start_long_load()
{
	: >"$T/$1.acked"
	background "$1" load_rounds "$@"
	LOAD=$PID
}

# end_long_load NAME: stop the load and return its status
end_long_load()
{
	: >"$T/$1.enough"
	wait_load
}

# compacted I: succeed if replica I's journal was compacted, and otherwise add load. The load needed
# varies, because a lagging replica fetches states and so writes less than the others.
compacted()
{
	field_is "$1" compactions -gt 0 && return
	records "$T/filling.rec" 100001 100020 16000
	kv load "$T/filling.rec"
	return 1
}

# acked NAME: print the number of records of this load that were acknowledged
acked()
{
	wc -l <"$T/$1.acked"
}

acked_reach()
{
	[ "$(acked "$1")" -ge "$2" ]
}

# wait_load: wait for the load to finish, and return its status
wait_load()
{
	wait_until gone "$LOAD" || return 1
	wait "$LOAD"
}

# start_bench NAME CLIENTS OPTION...: start pbft-bench in the background, and set BENCH to its pid.
# It records its operations in $T/NAME.history.
start_bench()
{
	name=$1
	clients=$2
	shift 2
	background "$name" ip netns exec "${NS}c" pbft-bench -c "$CONF" --keys "$KEYS" \
		--clients "$clients" --warmup 0 -t "$WAIT_MAX" \
		--history "$T/$name.history" -w mix --key-space 5 "$@"
	BENCH=$PID
}

# wait_bench: wait for pbft-bench to finish, and return its status
wait_bench()
{
	wait_until gone "$BENCH" || return 1
	wait "$BENCH"
}

# history_suite NAME: check that every operation of start_bench was answered, and that its history
# is linearizable together with this cluster's earlier ones
history_suite()
{
	check "$1: all operations of the clients are answered" wait_bench
	cat "$T/$1.history" >>"$T/$NAME.histories"
	check "$1: the clients' history is linearizable" check-history "$T/$NAME.histories"
}

# client_suite RECORDS: basic client checks that every kind of cluster must pass
client_suite()
{
	check "put stores a value" kv put alpha one
	check_is "get returns the stored value" "$(kv get alpha)" one
	check "cas with the right old value succeeds" kv cas alpha one two
	kv cas alpha one three >/dev/null 2>&1
	check_is "cas with a wrong old value is refused" $? 1
	check_is "a refused cas changes nothing" "$(kv get alpha)" two
	check "another client stores a value" kv_as 101 put beta "$(seq 1 400 | tr '\n' ' ')"
	check_is "list shows the keys of both clients" "$(kv list | tr '\n' ' ')" "alpha beta "
	check_is "a long value is read back intact" "$(kv get beta)" "$(seq 1 400 | tr '\n' ' ')"
	check "del removes a key" kv del alpha
	kv get alpha >/dev/null 2>&1
	check_is "a deleted key is not found" $? 1
	records "$T/many.rec" 1 "$1"
	check "$1 records are stored by pipelined requests" kv load "$T/many.rec"
	check "another client reads and verifies the pipelined records" \
		kv_as 101 verify "$T/many.rec"
}

# shared_key: succeed if a running client keeps working after another program has used its key
shared_key()
{
	mkfifo "$T/late"
	records "$T/late.rec" 1 1
	background late ip netns exec "${NS}c" pbft-kv -c "$CONF" -i 100 \
		-k "$KEYS/client-100.key" -q -t "$WAIT_MAX" load "$T/late"
	# Opening the FIFO waits for the first client, which has started its session by then.
	{
		kv put newer session >/dev/null
		cat "$T/late.rec"
	} >"$T/late"
	wait_until gone "$PID" && grep "1 of 1 records acknowledged" "$T/late.log"
}

# agree NAME ID...: wait until these replicas agree, as the function same_NAME decides. On timeout
# print each replica's position.
agree()
{
	aspect=$1
	shift
	rm -f "$T/had"
	wait_until "same_$aspect" "$@" && return
	for id; do
		echo "replica $id: $(fields "$id" last_exec chain h checkpoint \
			checkpoint_digest view pending mute fetching)"
	done
	return 1
}

# running ID...: succeed if all these kernel instances are up
running()
{
	for id; do
		[ "$(field "$id" state)" = up ] && continue
		echo "replica $id: $(fields "$id" state reason)"
		return 1
	done
}

# same_checkpoint_soon ID...: like same_checkpoint, but on failure send a put to bring the next
# checkpoint closer, because an idle cluster commits only one batch per heartbeat
same_checkpoint_soon()
{
	same_checkpoint "$@" && return
	kv_as "${CLIENTS##*-}" put soon yes >/dev/null 2>&1
	return 1
}

# agree_suite ID...: check that these replicas have executed the same batches
agree_suite()
{
	check "the replicas' logs are the same" agree head "$@"
	check "the replicas' states at a checkpoint are the same" agree checkpoint_soon "$@"
}
