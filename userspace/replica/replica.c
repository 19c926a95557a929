// SPDX-License-Identifier: GPL-2.0
/* The calls from the application into the userspace replica's core. */
#include <errno.h>
#include "replica_priv.h"

static void enter(struct pbft_replica *r)
{
	if (!r->in_poll && !r->draining) {
		r->now = now_ns();
		rep_update_wall_offset(r);
	}
}

int pbft_replica_bind(struct pbft_replica *r, const struct pbft_log_head *head)
{
	int rc;

	enter(r);
	rc = pbft_bind(r->core, r->now, head);
	if (!rc && r->ops->undo)
		pbft_allow_tentative(r->core, r->ops->at_vote);
	rep_leave(r);
	return rc;
}

void pbft_replica_unbind(struct pbft_replica *r)
{
	enter(r);
	rep_disk_unbind(r);
	pbft_unbind(r->core);
	rep_leave(r);
}

void pbft_replica_allow_logged(struct pbft_replica *r, u64 space_until)
{
	pbft_allow_logged(r->core, space_until);
}

int pbft_replica_executed(struct pbft_replica *r, u64 seq,
			  const struct pbft_result *results, u32 count)
{
	int rc;

	enter(r);
	r->now = now_ns();	/* the core must see the time that the execution has taken */
	rc = pbft_executed(r->core, r->now, seq, results, count);
	rep_leave(r);
	return rc;
}

int pbft_replica_checkpointed(struct pbft_replica *r, u64 seq,
			      const struct pbft_digest *app)
{
	int rc;

	enter(r);
	rc = pbft_checkpointed(r->core, r->now, seq, app);
	rep_leave(r);
	return rc;
}

int pbft_replica_state_installed(struct pbft_replica *r, u64 seq,
				 const struct pbft_digest *app)
{
	int rc;

	enter(r);
	rc = pbft_state_installed(r->core, r->now, seq, app);
	rep_leave(r);
	return rc;
}

int pbft_replica_read_done(struct pbft_replica *r, const struct pbft_read *read,
			   const struct pbft_read_answer *ans)
{
	int rc;

	enter(r);
	rc = pbft_read_done(r->core, r->now, read, ans);
	rep_leave(r);
	return rc;
}

u32 pbft_replica_peer_mtu(const struct pbft_replica *r)
{
	return r->msg_max - sizeof(struct pbft_peer_data) - PBFT_MAC_LEN;
}

int pbft_replica_peer_send(struct pbft_replica *r, u32 peer, const void *data,
			   u32 len)
{
	struct pbft_peer_data *m;
	struct pbft_buf *buf;

	if (peer >= r->wire.n || peer == r->self)
		return -EINVAL;
	if (len > pbft_replica_peer_mtu(r))
		return -EMSGSIZE;
	buf = pbft_buf_alloc(sizeof(*m) + len);
	if (!buf)
		return -ENOMEM;
	m = (void *)buf->data;
	buf->len = sizeof(*m) + len;
	pbft_wire_header(&m->hdr, &r->wire, PBFT_PEER_DATA, buf->len, r->self, 0,
			 0);
	memcpy(m->data, data, len);
	rep_send_to(r, &r->replicas[peer], buf);
	pbft_buf_put(buf);
	if (!r->in_poll && !r->draining)
		rep_flush(r);
	return 0;
}

int pbft_replica_set_key(struct pbft_replica *r, u8 key_id)
{
	/* Send the queued datagrams first, because their MACs are under the previous keys. */
	rep_flush(r);
	r->key_id = key_id;
	return 0;
}

int pbft_replica_step_down(struct pbft_replica *r, bool leaving)
{
	int rc;

	enter(r);
	rc = pbft_step_down(r->core, r->now, leaving);
	rep_leave(r);
	/* The announcement may wait for the journal, and a replica that leaves may not poll again. */
	if (leaving) {
		rep_disk_commit(r);
		rep_leave(r);
	}
	return rc;
}

void pbft_replica_force_checkpoint(struct pbft_replica *r)
{
	enter(r);
	pbft_force_checkpoint(r->core, r->now);
	rep_leave(r);
}

void pbft_replica_status(const struct pbft_replica *r, struct pbft_status *st)
{
	pbft_status_get(r->core, st);
}

const struct pbft_counters *pbft_replica_counters(const struct pbft_replica *r)
{
	return pbft_counters_get(r->core);
}

void pbft_replica_stats(const struct pbft_replica *r, struct pbft_replica_stats *st)
{
	const struct pbft_udp_stats *rx = &r->rx.stats, *tx = &r->tx.udp.stats;

	*st = r->stats;
	st->rx_packets = rx->datagrams;
	st->rx_bytes = rx->bytes;
	st->rx_calls = rx->calls;
	st->rx_joined = rx->datagrams - rx->packets;
	st->tx_packets = tx->datagrams;
	st->tx_bytes = tx->bytes;
	st->tx_calls = tx->calls;
	st->tx_joined = tx->datagrams - tx->packets;
	st->tx_apart = tx->refused;
	st->tx_errors += tx->errors;
	st->gso = r->tx.udp.gso;
	st->gro = r->rx.gro;
}

const struct pbft_core *pbft_replica_core(const struct pbft_replica *r)
{
	return r->core;
}
