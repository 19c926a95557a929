// SPDX-License-Identifier: GPL-2.0
#include "chain.h"

static size_t start_of(const struct pbft_chain *chain, u32 epoch)
{
	return ((const size_t *)chain->starts.data)[epoch - chain->first_epoch];
}

static int add_roster(struct pbft_chain *chain, struct pbft_roster *r, struct span *text, char *why)
{
	const size_t start = text->s - chain->text.s;
	const int rc = pbft_roster_parse(r, text) ?: buf_add(&chain->starts, &start, sizeof(start));

	chain->last_epoch = r->epoch;
	return rc == -EBADMSG ? pbft_invalid(why, "a roster of its voters is malformed") : rc;
}

/* Verify the note with which @rest begins, and replace @r and its @hash by that note's roster. */
static int follow_link(struct pbft_chain *chain, struct pbft_roster *r, struct pbft_digest *hash,
		       struct span *rest, char *why)
{
	const struct pbft_digest previous = *hash;
	const u64 cluster = r->cluster, epoch = r->epoch;
	struct pbft_note note;
	u64 signers;
	int rc = pbft_note_parse(&note, rest) ? pbft_note_verify(&note, r, &signers) : -EBADMSG;

	if (rc == -EBADMSG)
		return pbft_invalid(why, "no quorum of epoch %u has signed the roster that follows it",
				    r->epoch);
	*hash = pbft_roster_hash(note.text);
	rc = rc ?: add_roster(chain, r, &note.text, why);
	if (!rc && (note.text.len || r->cluster != cluster || r->epoch != epoch + 1 ||
		    !pbft_digest_eq(&r->follows, &previous)))
		return pbft_invalid(why, "the roster of epoch %u does not follow the one before it",
				    r->epoch);
	return rc;
}

static int read_links(struct pbft_chain *chain, char *why)
{
	struct span rest = chain->text;
	struct pbft_digest hash;
	struct pbft_roster r;
	int rc = add_roster(chain, &r, &rest, why);

	hash = pbft_roster_hash(span_between(chain->text, rest));
	chain->fingerprint = hash;
	chain->restored = r.restored;
	chain->first_epoch = r.epoch;
	while (!rc && rest.len)
		rc = follow_link(chain, &r, &hash, &rest, why);
	return rc;
}

/*
 * A file from before the cluster had a fingerprint vouches only for its own voters, and so for the
 * rosters from its epoch on. What they sign names the fingerprint, which confirms the rest.
 */
static int check_trust(struct pbft_chain *chain, const struct pbft_trust *trust, char *why)
{
	const struct pbft_cluster *c = trust->file;
	const struct pbft_digest *known = c && !pbft_digest_is_set(&trust->fingerprint) ?
					  &c->fingerprint : &trust->fingerprint;
	const bool has_epoch = c && pbft_chain_has_epoch(chain, c->cfg.epoch);
	struct pbft_roster r;

	chain->trusted_epoch = chain->first_epoch;
	if (c && !c->n_admins)
		return pbft_invalid(why, "the cluster file has no administrators, so its voters sign nothing");
	if (c && pbft_digest_is_set(&c->fingerprint) && !pbft_digest_eq(known, &c->fingerprint))
		return pbft_invalid(why, "the cluster file has another fingerprint than the one given");
	if (pbft_digest_is_set(known) && !pbft_digest_eq(known, &chain->fingerprint))
		return pbft_invalid(why, "%s: its fingerprint is %s",
				    c && pbft_digest_eq(&c->restored.from, &chain->fingerprint) ?
				    "it is from before the restore, so it needs the former cluster's file" :
				    "it is of another cluster, or forged",
				    pbft_digest_text(&chain->fingerprint).s);
	if (has_epoch && pbft_chain_roster(chain, c->cfg.epoch, &r))
		return -ENOMEM;
	if (has_epoch && !pbft_roster_matches(&r, c))
		return pbft_invalid(why, "its voters of epoch %u are not those of the cluster file, so one of the two is forged or of another cluster",
				    r.epoch);
	if (pbft_digest_is_set(known))
		return 0;
	if (!has_epoch)
		return pbft_invalid(why, "the cluster file has no fingerprint, and none of the epochs %u to %u: pbftctl members updates it",
				    chain->first_epoch, chain->last_epoch);
	chain->trusted_epoch = c->cfg.epoch;
	return 0;
}

int pbft_chain_read(struct pbft_chain *chain, struct span text, const struct pbft_trust *trust,
		    char *why)
{
	*chain = (struct pbft_chain){ .text = text };
	return read_links(chain, why) ?: check_trust(chain, trust, why);
}

void pbft_chain_free(struct pbft_chain *chain)
{
	buf_free(&chain->starts);
}

int pbft_chain_roster(const struct pbft_chain *chain, u32 epoch, struct pbft_roster *r)
{
	const size_t start = start_of(chain, epoch);

	return pbft_roster_parse(r, &(struct span){ chain->text.s + start, chain->text.len - start });
}

int pbft_chain_verify(const struct pbft_chain *chain, const struct pbft_note *note,
		      struct pbft_signers *signers, char *why)
{
	signers->fingerprint = chain->fingerprint;
	signers->restored = chain->restored;
	for (u64 end = chain->last_epoch + 1ull; end > chain->trusted_epoch; end--) {
		const int rc = pbft_chain_roster(chain, end - 1, &signers->roster) ?:
			       pbft_note_verify(note, &signers->roster, &signers->set);

		if (rc != -EBADMSG)
			return rc;
	}
	return pbft_invalid(why, "no quorum of the cluster's voters has signed it");
}
