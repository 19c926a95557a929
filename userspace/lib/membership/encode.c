// SPDX-License-Identifier: GPL-2.0
/* The encoding of the membership, in the state and in replies to clients. */
#include "members.h"

#define N_FIELDS	(sizeof(struct pbft_members_state) / sizeof(u64))

struct encoding {
	u8 digest[PBFT_DIGEST_LEN];
	__le64 field[N_FIELDS];
	/*
	 * The cluster files of this epoch and the next, each with a NUL. The second may be empty.
	 * If there are rules of access control, their text and a NUL follow.
	 */
	char files[];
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

/*
 * Encode @m, and then decode it again into @m, as a restarted replica would. This refreshes the
 * derived fields, such as the implicit clients. Only the cluster file's parser computes those, so
 * they are stale after members.c has modified @m.
 */
int pbft_members_encode(struct pbft_members *m)
{
	char *now = pbft_cluster_text(m->now), *next = m->next ? pbft_cluster_text(m->next) : strdup("");
	const u32 rules = m->rules ? strlen(m->rules->text) + 1 : 0;
	const u32 len =
		now && next ? sizeof(struct encoding) + strlen(now) + strlen(next) + 2 + rules : 0;
	struct encoding *e = len ? malloc(len) : NULL;
	u64 field[N_FIELDS];
	int rc = -ENOMEM;

	if (e) {
		memcpy(field, &m->is, sizeof(field));
		for (u32 i = 0; i < N_FIELDS; i++)
			e->field[i] = cpu_to_le64(field[i]);
		memcpy(stpcpy(stpcpy(e->files, now) + 1, next) + 1, pbft_rules_text(m->rules), rules);
		memcpy(e->digest, digest_of(e, len).b, sizeof(e->digest));
		rc = pbft_members_decode(m, e, len);
	}
	free(e);
	free(now);
	free(next);
	return rc;
}

/* Check the invariants that members.c relies on. */
static bool is_consistent(const struct pbft_members *m)
{
	const u32 count = pbft_cluster_members(m->now);

	if (!m->next)
		return !m->is.next.end && !m->is.next.replaces;
	for (u32 i = 0; i < count; i++)
		if (!pbft_cluster_serial(m->next, m->now->replicas[i].serial))
			return false;
	return m->next->n_admins && count == pbft_cluster_members(m->next) &&
	       m->is.next.replaces <= m->now->n_replicas;
}

static int parse(struct pbft_members *m, const struct encoding *e, u32 len)
{
	const char *end = (const char *)e + len, *next, *rules;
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
