// SPDX-License-Identifier: GPL-2.0
/* Fetches the chain of rosters, and collects the voters' signatures of a statement by TCP. */
#include <poll.h>
#include <unistd.h>

#include "lib/certificate/fetch.h"
#include "lib/membership/members.h"
#include "libpbft/client.h"
#include "priv.h"

#define FIRST_PATIENCE	NSEC_PER_SEC
/* A voter that has not committed the batch yet is asked again after this time, or a little more. */
#define ASK_AGAIN	(NSEC_PER_MSEC / 5)

/* Return 1 if more pieces are needed, 0, or an error. */
static int fetch_piece(struct ledger *l, u32 number)
{
	const __le32 body = cpu_to_le32(number);
	const int rc = ledger_call_members(l, PBFT_MEMBERS_ROSTERS, &body, sizeof(body));
	char line[32];

	if (rc || !l->fields.left)
		return rc;
	if (l->rosters.len > PBFT_CHAIN_MAX)
		return pbft_invalid(l->why, "the chain of the cluster's rosters is too long");
	return buf_add(&l->rosters, l->fields.p, l->fields.left) ?:
	       !memmem(l->fields.p, l->fields.left, line,
		       sprintf(line, "\nepoch %u\n", pbft_client_cluster(l->client)->cfg.epoch));
}

static int fetch_rosters(struct ledger *l)
{
	int ret = 1;

	pbft_chain_free(&l->chain);
	buf_clear(&l->rosters);
	for (u32 number = 0; ret > 0; number++)
		ret = fetch_piece(l, number);
	return ret;
}

int ledger_fetch_chain_for(struct ledger *l, const struct pbft_trust *trust)
{
	return fetch_rosters(l) ?: pbft_chain_read(&l->chain, span_of(&l->rosters), trust, l->why);
}

int ledger_fetch_chain(struct ledger *l)
{
	if (pbft_chain_has_epoch(&l->chain, pbft_client_cluster(l->client)->cfg.epoch))
		return 0;
	return fetch_rosters(l) ?:
	       pbft_chain_read(&l->chain, span_of(&l->rosters),
			       &(struct pbft_trust){ .file = pbft_client_cluster(l->client) },
			       l->why);
}

/* ---- signatures ------------------------------------------------------------------------ */

struct collection {
	const struct pbft_cluster *cluster;
	struct pbft_roster roster;
	struct pbft_sign_request request;
	struct buf text;
	struct pbft_note_signatures valid;
	struct pollfd fd[PBFT_N_MAX];
	struct {
		u64 due;	/* when to ask; U64_MAX while the answer is awaited */
		u32 got;
		u8 signature[PBFT_SIGNATURE_LEN];
	} voter[PBFT_N_MAX];
};

static void hang_up(struct collection *c, u32 id, u64 again)
{
	if (c->fd[id].fd >= 0)
		close(c->fd[id].fd);
	c->fd[id] = (struct pollfd){ .fd = -1 };
	c->voter[id].due = again;
}

static void ask(struct collection *c, u32 id, u64 again)
{
	c->fd[id].fd = c->fd[id].fd < 0 ? pbft_dial(&c->cluster->replicas[id]) : c->fd[id].fd;
	c->fd[id].events = POLLOUT;
	c->voter[id].due = c->fd[id].fd < 0 ? again : U64_MAX;
	c->voter[id].got = 0;
}

/* Return 0 or -ENOMEM. A voter that has sent a wrong signature is not asked again. */
static int exchange(struct collection *c, u32 id, u64 again)
{
	typeof(*c->voter) *v = &c->voter[id];
	struct pollfd *p = &c->fd[id];
	const bool sends = p->events == POLLOUT;
	const ssize_t n = sends ? send(p->fd, &c->request, sizeof(c->request), MSG_NOSIGNAL) :
				  recv(p->fd, v->signature + v->got, sizeof(v->signature) - v->got, 0);

	p->events = POLLIN;
	v->got += sends ? 0 : max_t(ssize_t, n, 0);
	if (n <= 0 || v->due != U64_MAX) {
		hang_up(c, id, again);
	} else if (v->got == sizeof(v->signature)) {
		if (!memcmp(v->signature, (u8[PBFT_SIGNATURE_LEN]) {}, v->got)) {
			v->due = again;
			return 0;
		}
		hang_up(c, id, U64_MAX);
		return min(pbft_note_add(&c->valid, &c->roster, id, v->signature, span_of(&c->text)), 0);
	}
	return 0;
}

static bool is_complete(const struct collection *c)
{
	return pbft_note_has_quorum(&c->roster, c->valid.signers);
}

static int collect(struct collection *c, u64 patience)
{
	const u64 began = now_ns();
	int rc = 0;

	for (u64 now = began; !rc && !is_complete(c) && now - began < patience; now = now_ns()) {
		const u64 again = now + ASK_AGAIN + (now - began) / 4;
		u64 wait = patience - (now - began);

		for (u32 id = 0; id < c->roster.n; id++) {
			if (c->voter[id].due <= now)
				ask(c, id, again);
			wait = min(wait, c->voter[id].due - now);
		}
		if (ppoll(c->fd, c->roster.n, &(struct timespec){ wait / NSEC_PER_SEC, wait % NSEC_PER_SEC },
			  NULL) <= 0)
			continue;
		for (u32 id = 0; !rc && id < c->roster.n && !is_complete(c); id++)
			rc = c->fd[id].revents ? exchange(c, id, again) : 0;
	}
	return rc;
}

int pbft_statement_collect(struct buf *note, const struct pbft_statement *s,
			   const struct pbft_chain *chain, const struct pbft_cluster *cluster, u64 patience,
			   char *why)
{
	struct collection c = {
		.cluster = cluster,
		.request = { PBFT_SIGN_MAGIC, cpu_to_le64(s->kind), cpu_to_le64(s->number), s->digest },
	};
	char who[PBFT_REPLICAS_TEXT_LEN];
	int rc;

	if (!pbft_chain_has_epoch(chain, cluster->cfg.epoch))
		return pbft_explain(why, -EAGAIN, "the roster of epoch %u is not known", cluster->cfg.epoch);
	for (u32 id = 0; id < PBFT_N_MAX; id++)
		c.fd[id].fd = -1;
	pbft_statement_print(&c.text, s, &chain->fingerprint);
	rc = c.text.lost ? -ENOMEM : pbft_chain_roster(chain, cluster->cfg.epoch, &c.roster);
	if (!rc && !pbft_roster_matches(&c.roster, cluster))
		rc = pbft_invalid(why, "the cluster's roster differs from its file");
	rc = rc ?: collect(&c, patience);
	for (u32 id = 0; id < PBFT_N_MAX; id++)
		hang_up(&c, id, 0);
	if (!rc && is_complete(&c))
		pbft_note_print(note, span_of(&c.text), &c.roster, &c.valid);
	else if (!rc)
		rc = pbft_explain(why, -EAGAIN, "no quorum has signed in time: there is no valid signature of %s, whose port must be open for TCP too",
				  pbft_replicas_to_text(who, pbft_roster_all(&c.roster) & ~c.valid.signers));
	buf_free(&c.text);
	return note->lost ? -ENOMEM : rc;
}

int ledger_sign(struct ledger *l, const struct pbft_statement *s, u64 patience)
{
	buf_clear(&l->note);
	return ledger_fetch_chain(l) ?:
	       pbft_statement_collect(&l->note, s, &l->chain, pbft_client_cluster(l->client), patience, l->why);
}

int ledger_prove(struct ledger *l, int (*order)(struct ledger *l, struct pbft_statement *s))
{
	const u64 deadline = ledger_deadline(l);
	struct pbft_statement s;
	int rc = ledger_fetch_chain(l) ?: -EAGAIN;

	for (u64 patience = FIRST_PATIENCE; rc == -EAGAIN; patience *= 2) {
		rc = order(l, &s) ?: ledger_sign(l, &s, min(patience, l->timeout ?: patience));
		if (rc == -EAGAIN && now_ns() >= deadline)
			return -ETIMEDOUT;
	}
	return rc;
}
