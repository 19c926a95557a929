// SPDX-License-Identifier: GPL-2.0
/* The encoding of the membership, in the state and in replies to clients. */
#include "lib/health/query.h"
#include "members.h"

#define N_FIELDS	(sizeof(struct pbft_members_state) / sizeof(u64))

struct encoding {
	u8 digest[PBFT_DIGEST_LEN];
	__le64 field[N_FIELDS];
	/*
	 * The cluster files of this epoch and the next, each with a NUL. The second may be empty.
	 * If there are rules of access control or a ledger, the rules' text and a NUL follow. Then
	 * comes the ledger, which earlier releases ignore.
	 */
	char files[];
} __packed;

/* The signatures of @signers follow in the order of their ids, and then a NUL. */
struct ledger_encoding {
	u8 roster[PBFT_DIGEST_LEN];
	u8 signing;
	__le64 signers;
} __packed;

static struct pbft_digest digest_of(const void *bytes, u32 len)
{
	return pbft_hash_labelled("pbft members v1", (const u8 *)bytes + PBFT_DIGEST_LEN,
				  len - PBFT_DIGEST_LEN);
}

static void set_encoding(struct pbft_members *m, void *bytes, u32 len)
{
	m->bytes = bytes;
	m->len = len;
	for (u32 i = 0; i < m->now->n_clients; i++) {
		const u64 removed = m->now->clients[i].removed;

		if (removed && (!m->first_removed || removed < m->first_removed))
			m->first_removed = removed;
	}
}

static void add_text(struct buf *out, const char *text)
{
	out->lost |= !text;
	if (text)
		buf_add(out, text, strlen(text) + 1);
}

static void add_ledger(struct buf *out, const struct pbft_members_ledger *l)
{
	struct ledger_encoding e = { .signing = l->signing, .signers = cpu_to_le64(l->next.signers) };

	memcpy(e.roster, l->roster.b, sizeof(e.roster));
	buf_add(out, &e, sizeof(e));
	for_each_replica(id, l->next.signers)
		buf_add(out, l->next.b[id], PBFT_SIGNATURE_LEN);
	add_text(out, "");
}

/*
 * Encode @m, and then decode it again into @m, as a restarted replica would. This refreshes the
 * derived fields, such as the implicit clients. Only the cluster file's parser computes those, so
 * they are stale after members.c has modified @m.
 */
int pbft_members_encode(struct pbft_members *m)
{
	char *now = pbft_cluster_text(m->now), *next = m->next ? pbft_cluster_text(m->next) : strdup("");
	const bool has_ledger = pbft_digest_is_set(&m->ledger.roster);
	struct encoding e = {};
	u64 field[N_FIELDS];
	struct buf out = {};
	int rc = -ENOMEM;

	memcpy(field, &m->is, sizeof(field));
	for (u32 i = 0; i < N_FIELDS; i++)
		e.field[i] = cpu_to_le64(field[i]);
	buf_add(&out, &e, sizeof(e));
	add_text(&out, now);
	add_text(&out, next);
	if (m->rules || has_ledger)
		add_text(&out, pbft_rules_text(m->rules));
	if (has_ledger)
		add_ledger(&out, &m->ledger);
	if (!out.lost) {
		memcpy(out.data, digest_of(out.data, out.len).b, sizeof(e.digest));
		rc = pbft_members_decode(m, out.data, out.len);
	}
	buf_free(&out);
	free(now);
	free(next);
	return rc;
}

static int parse_ledger(struct pbft_members_ledger *l, const char *at, size_t len)
{
	const struct ledger_encoding *e = (const void *)at;

	if (len <= sizeof(*e) ||
	    len != sizeof(*e) + hweight64(le64_to_cpu(e->signers)) * PBFT_SIGNATURE_LEN + 1)
		return -EBADMSG;
	memcpy(l->roster.b, e->roster, sizeof(e->roster));
	l->signing = e->signing;
	l->next.signers = le64_to_cpu(e->signers);
	at += sizeof(*e);
	for_each_replica(id, l->next.signers) {
		memcpy(l->next.b[id], at, PBFT_SIGNATURE_LEN);
		at += PBFT_SIGNATURE_LEN;
	}
	return 0;
}

/* Check the invariants that members.c relies on. */
static bool is_consistent(const struct pbft_members *m)
{
	const u32 count = pbft_cluster_members(m->now);

	if (!m->next)
		return !pbft_members_final(m) && !m->is.next.replaces;
	for (u32 i = 0; i < count; i++)
		if (!pbft_cluster_serial(m->next, m->now->replicas[i].serial))
			return false;
	return m->next->n_admins && count == pbft_cluster_members(m->next) &&
	       m->is.next.replaces <= m->now->n_replicas;
}

static int parse(struct pbft_members *m, const struct encoding *e, u32 len)
{
	const char *end = (const char *)e + len, *next, *rules, *ledger;
	char why[PBFT_REFUSAL_MAX];
	u64 field[N_FIELDS];
	int rc;

	if (len <= sizeof(*e) || end[-1] || memcmp(e->digest, digest_of(e, len).b, sizeof(e->digest)))
		return -EBADMSG;
	next = e->files + strlen(e->files) + 1;
	if (next == end)
		return -EBADMSG;
	for (u32 i = 0; i < N_FIELDS; i++)
		field[i] = le64_to_cpu(e->field[i]);
	memcpy(&m->is, field, sizeof(field));
	rc = pbft_cluster_open_text(&m->now, "", e->files, NULL, 0);
	if (!rc && *next)
		rc = pbft_cluster_open_text(&m->next, "", next, NULL, 0);
	rules = next + strlen(next) + 1;
	if (!rc && rules != end)
		rc = pbft_rules_parse(&m->rules, rules, why);
	ledger = rules == end ? end : rules + strlen(rules) + 1;
	if (!rc && ledger != end)
		rc = parse_ledger(&m->ledger, ledger, end - ledger);
	return rc == -ENOMEM ? rc : rc || !m->now->n_admins || !is_consistent(m) ? -EBADMSG : 0;
}

int pbft_members_decode(struct pbft_members *m, const void *bytes, u32 len)
{
	struct pbft_members new = { .version = m->version };
	void *copy = malloc(len + 1);
	int rc = copy ? parse(&new, bytes, len) : -ENOMEM;

	if (rc) {
		free(copy);
	} else {
		set_encoding(&new, memcpy(copy, bytes, len), len);
		swap(*m, new);
	}
	pbft_members_free(&new);
	return rc;
}

bool pbft_members_match(const struct pbft_members *m, const void *digest)
{
	return m->bytes && !m->changed && !memcmp(m->bytes, digest, PBFT_DIGEST_LEN);
}

void pbft_members_free(struct pbft_members *m)
{
	pbft_cluster_close(m->now);
	pbft_cluster_close(m->next);
	pbft_rules_put(m->rules);
	free(m->bytes);
	memset(m, 0, sizeof(*m));
}
