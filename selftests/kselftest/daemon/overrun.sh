#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Daemons read slowly from netlink sockets that hold one message at a time. The module must wait
# with its batches, and none may be lost, duplicated or reordered. See nl-daemon.c. Replicas 2 and 3
# also have the smallest shared-memory ring, so their large batches go through the socket, between
# small ones in the ring.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

# Store one record, and succeed if replica 0 has sent a message to its daemon directly instead of
# from its work item. That needs an idle daemon, so the caller retries.
one_by_one()
{
	kv put one by-one && singles=$((singles + 1))
	field_is 0 daemon_direct -gt 0
}

# Print the number of messages that replica 0 has sent to its daemon from its work item.
by_work_item()
{
	both=$(fields 0 daemon_messages daemon_direct) && echo $((${both% *} - ${both#* }))
}

need nl-daemon pbft-kv
make_net 4
make_conf 4 CheckpointInterval=64 Window=512 Timeout=5s BatchMax=4 Pipeline=16
need_module
KINDS="k k k k"
for_kind k kernel_setconf
for_kind k kernel_up --genesis
for id in 0 1 2 3; do
	background "daemon$id" ip netns exec "$NS$id" nl-daemon "$NAME" 1 3000 $((id < 2 ? 0 : 4096))
	eval "DAEMON_$id=$PID"
done
wait_all wait_active
# The module sends nothing directly until the daemon has returned its first results.
check "the first record is stored" kv put one first
check "replica 0 has executed it" wait_field 0 last_exec -ge 1
singles=1
check "a message goes to an idle daemon directly, without the work item" retry "$WAIT_MAX" one_by_one
records "$T/one.rec" 1 300
sed -i "/^[^	]*[05]0	/s/\$/$(head -c 3000 /dev/zero | tr '\0' x)/" "$T/one.rec"
before=$(by_work_item)
check "300 records are stored despite slow daemons" kv load "$T/one.rec"
check "delivery has waited for a full netlink socket" field_is 0 daemon_stalls -gt 0
diag "replica 0: $(field 0 daemon_stalls) times"
check "some of the load went to the daemon through the work item" \
	test "$(by_work_item)" -gt "$before"
check "all replicas have executed the same batches" agree head 0 1 2 3
# The check above can pass while a replica still lags, so wait until all replicas have executed the
# last batch before stopping their daemons.
last=$(for id in 0 1 2 3; do field $id last_exec; done | sort -n | tail -n 1)
for id in 0 1 2 3; do
	check "replica $id has executed the whole load" wait_field $id last_exec -ge "$last"
done
both=$(fields 3 daemon_ring daemon_messages)
check "replica 3 has used its ring" test "${both% *}" -gt 0
check "replica 3 has also used its netlink socket" test "${both% *}" -lt "${both#* }"
# Beside its records, the load has asked once whether the service is mvcc.
for id in 0 1 2 3; do
	end "$(daemon_pid $id)"
	diag "replica $id: $(grep '^repeated' "$T/daemon$id.log")"
	check_is "replica $id: the daemon has executed each operation once" \
		"$(grep '^operations' "$T/daemon$id.log")" "operations $((singles + 301))"
	check_is "replica $id: the daemon has the state of replica 0" \
		"$(grep '^state' "$T/daemon$id.log")" "$(grep '^state' "$T/daemon0.log")"
done
check "no replica stopped" running 0 1 2 3
