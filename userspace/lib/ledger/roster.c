// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>
#include <pbft/key.h>

#include "core/base/hash.h"
#include "core/base/quorum.h"
#include "roster.h"

#define FIRST_LINE	"kpbft roster v1\n"

void pbft_roster_of(struct pbft_roster *r, const struct pbft_cluster *c,
		    const struct pbft_digest *follows)
{
	const struct pbft_voters *v = PBFT_VOTERS(&c->cfg);

	*r = (struct pbft_roster){
		.cluster = c->cfg.cluster, .epoch = c->cfg.epoch, .follows = *follows,
		.crash_only = c->cfg.crash_only, .quorum = v->quorum, .n = v->n,
	};
	for (u32 id = 0; id < r->n; id++) {
		r->voter[id].weight = v->weight[id];
		memcpy(r->voter[id].sign_key, c->replicas[id].sign_key, 32);
		memcpy(r->voter[id].public_key, c->replicas[id].public_key, 32);
		strcpy(r->voter[id].owner, c->replicas[id].name);
	}
}

void pbft_roster_print(struct buf *out, const struct pbft_roster *r)
{
	char sign_key[PBFT_KEY_TEXT_LEN + 1], public_key[PBFT_KEY_TEXT_LEN + 1];

	buf_printf(out, FIRST_LINE "cluster 0x%016" PRIx64 "\nepoch %u\nfollows %s\n", r->cluster,
		   r->epoch, pbft_digest_text(&r->follows).s);
	buf_printf(out, "model %s\nquorum %u\n", r->crash_only ? "crash" : "byzantine", r->quorum);
	for (u32 id = 0; id < r->n; id++) {
		const struct pbft_roster_voter *v = &r->voter[id];

		pbft_key_to_text(sign_key, v->sign_key);
		pbft_key_to_text(public_key, v->public_key);
		buf_printf(out, "voter %u %u %s %s %s\n", id, v->weight, sign_key, public_key,
			   v->owner[0] ? v->owner : "-");
	}
	if (pbft_digest_is_set(&r->restored.snapshot))
		buf_printf(out, "restored %s %s %s\n", pbft_digest_text(&r->restored.snapshot).s,
			   pbft_digest_text(&r->restored.from).s,
			   r->restored.confirmed ? "confirmed" : "unconfirmed");
}

/* ---- parsing. It is lax, because the text is printed again and compared ---------------- */

struct word {
	char s[PBFT_CLIENT_NAME_MAX + 1];
};

/* Remove the line that begins with @name and has @count more words, and store those. */
static bool take_line(struct span *rest, const char *name, struct word *word, u32 count)
{
	struct span text;

	if (!span_skip(rest, name))
		return false;
	for (; count--; word++)
		if (!span_cut(rest, count ? ' ' : '\n', &text) ||
		    !span_string(text, word->s, sizeof(word->s)))
			return false;
	return true;
}

static bool take_number(struct span *rest, const char *name, u64 *value)
{
	struct word w;

	return take_line(rest, name, &w, 1) && pbft_number_from_text(value, w.s, U64_MAX);
}

static bool parse_voter(struct pbft_roster_voter *v, const struct word w[5])
{
	u64 weight;

	if (!pbft_number_from_text(&weight, w[1].s, PBFT_WEIGHT_MAX))
		return false;
	v->weight = weight;
	if (pbft_is_client_name(w[4].s))
		strcpy(v->owner, w[4].s);
	return pbft_key_from_text(v->sign_key, w[2].s) && pbft_key_from_text(v->public_key, w[3].s);
}

static bool parse(struct pbft_roster *r, struct span *rest)
{
	struct word w[5];
	u64 epoch, quorum;

	if (!span_skip(rest, FIRST_LINE) || !take_number(rest, "cluster ", &r->cluster) ||
	    !take_number(rest, "epoch ", &epoch) || !take_line(rest, "follows ", w, 1) ||
	    !pbft_digest_from_text(&r->follows, w[0].s) || !take_line(rest, "model ", w, 1) ||
	    !take_number(rest, "quorum ", &quorum))
		return false;
	r->epoch = epoch;
	r->quorum = quorum;
	r->crash_only = !strcmp(w[0].s, "crash");
	while (r->n < PBFT_N_MAX && take_line(rest, "voter ", w, 5))
		if (!parse_voter(&r->voter[r->n++], w))
			return false;
	if (take_line(rest, "restored ", w, 3)) {
		pbft_digest_from_text(&r->restored.snapshot, w[0].s);
		pbft_digest_from_text(&r->restored.from, w[1].s);
		r->restored.confirmed = !strcmp(w[2].s, "confirmed");
	}
	return r->n && r->quorum;
}

int pbft_roster_parse(struct pbft_roster *r, struct span *rest)
{
	const struct span start = *rest;
	struct buf again = {};
	int rc;

	*r = (struct pbft_roster){};
	if (!parse(r, rest))
		return -EBADMSG;
	pbft_roster_print(&again, r);
	rc = again.lost ? -ENOMEM :
	     span_equal(span_of(&again), span_between(start, *rest)) ? 0 : -EBADMSG;
	buf_free(&again);
	return rc;
}

/* ---- using rosters --------------------------------------------------------------------- */

struct pbft_digest pbft_roster_hash(struct span text)
{
	struct pbft_digest d;

	pbft_hash(&d, &(struct pbft_iov){ text.s, text.len }, 1);
	return d;
}

u32 pbft_roster_weight(const struct pbft_roster *r, u64 voters)
{
	u32 sum = 0;

	for (u32 id = 0; id < r->n; id++)
		sum += voters & BIT_ULL(id) ? r->voter[id].weight : 0;
	return sum;
}

bool pbft_roster_matches(const struct pbft_roster *r, const struct pbft_cluster *c)
{
	struct pbft_roster own;

	pbft_roster_of(&own, c, &r->follows);
	for (u32 id = 0; id < r->n; id++)
		if (memcmp(&own.voter[id], &r->voter[id], offsetof(struct pbft_roster_voter, owner)))
			return false;
	return own.cluster == r->cluster && own.epoch == r->epoch && own.n == r->n &&
	       own.quorum == r->quorum && own.crash_only == r->crash_only;
}

int pbft_roster_first(const struct pbft_cluster *c, struct pbft_digest *fingerprint,
		      struct buf *text)
{
	struct pbft_digest digest;
	struct pbft_roster r;
	struct buf own = {};
	int rc = pbft_cluster_digest(c, &digest);

	if (rc)
		return rc;
	pbft_roster_of(&r, c, &digest);
	r.restored = c->restored;
	pbft_roster_print(&own, &r);
	*fingerprint = pbft_roster_hash(span_of(&own));
	rc = own.lost ? -ENOMEM : text ? buf_add(text, own.data, own.len) : 0;
	buf_free(&own);
	return rc;
}

int pbft_cluster_fingerprint(const struct pbft_cluster *c, struct pbft_digest *fingerprint)
{
	int rc;

	*fingerprint = c->n_admins ? c->fingerprint : (struct pbft_digest){};
	if (!pbft_cluster_is_founding(c))
		return 0;
	rc = pbft_roster_first(c, fingerprint, NULL);
	if (rc || !pbft_digest_is_set(&c->fingerprint))
		return rc;
	return pbft_digest_eq(fingerprint, &c->fingerprint) ? 0 : -EBADMSG;
}
