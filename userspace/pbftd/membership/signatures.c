// SPDX-License-Identifier: GPL-2.0
#include "core/base/epoch.h"
#include "signatures.h"

#define PAUSE_MIN	(10 * NSEC_PER_MSEC)

int pbft_signatures_sign(struct pbft_signatures *g, struct pbft_node_config *p, struct pbft_cert *s,
			 u64 now)
{
	pbft_signatures_end(g);
	g->have = s;
	g->signed_at = now;
	g->signers = BIT_ULL(p->self->id);
	if (s && !pbft_cert_sign(s, p->self->id, p->key))
		return pbft_node_publish(p, s);
	snprintf(p->err, sizeof(p->err), "out of memory for a signature");
	return -ENOMEM;
}

/*
 * Add the signatures in a peer's certificate @s to ours, and free @s. Return true if we now have
 * the signatures of a quorum.
 */
static bool receive_cert(struct pbft_signatures *g, const struct pbft_cluster *c,
			 struct pbft_cert *s)
{
	bool complete = g->complete;

	if (g->signers) {
		g->signers = pbft_cert_merge(g->have, s, c);
		complete = pbft_epoch_closed(&c->cfg, g->signers);
	}
	/*
	 * Adopt a peer's certificate that has enough valid signatures, even if its content differs
	 * from what we have signed.
	 */
	if (!complete && pbft_cert_verify(s, c) > 0) {
		swap(g->have, s);
		g->signers = 0;
		complete = true;
	}
	free(s);
	return complete;
}

int pbft_signatures_tick(struct pbft_signatures *g, struct pbft_node_config *p,
			 struct pbft_cert_id cert_id, u64 pause, u64 now)
{
	/*
	 * For one Timeout after signing, query only the replicas whose signatures we lack. The
	 * others could give us only the complete certificate, and are unlikely to have it sooner
	 * than we do.
	 */
	const u64 who = now - g->signed_at < p->cluster->cfg.t_base ? ~g->signers : U64_MAX;
	struct pbft_cert *s;
	int rc = 0;

	if (g->signed_at)
		pause = min(pause, PAUSE_MIN + (now - g->signed_at) / 4);
	if (!g->asked_at || now - g->asked_at >= pause) {
		pbft_cert_fetch_from(&g->ask, p->cluster, who, cert_id, now);
		g->asked_at = now;
	}
	while ((s = pbft_cert_fetch_next(&g->ask, now)))
		if (receive_cert(g, p->cluster, s) && !g->complete) {
			rc = pbft_node_store_cert(p, g->have);
			g->complete = !rc;
			break;	/* the certificate is complete */
		}
	g->poll_at = min(g->asked_at + pause, pbft_cert_fetch_deadline(&g->ask, now));
	return rc;
}

void pbft_signatures_end(struct pbft_signatures *g)
{
	pbft_cert_fetch_end(&g->ask);
	free(g->have);
	memset(g, 0, sizeof(*g));
}
