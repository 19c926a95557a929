// SPDX-License-Identifier: GPL-2.0
/*
 * Checks operations against the client's role. The checks look at the request and not at the data,
 * so a refusal reveals nothing. It appends its reason to the result.
 */
#include "mvcc.h"

bool mvcc_may(const struct mvcc *m, enum pbft_access access, const struct mvcc_range *r)
{
	const struct pbft_role *role = m->op->role;

	if (!role || !r->end.len)
		return mvcc_may_key(m, access, r->key);
	return pbft_role_allows_range(role, access, r->key.data, r->key.len,
				      mvcc_is_unbounded(r) ? NULL : r->end.data, r->end.len);
}

int mvcc_deny(struct mvcc *m, enum pbft_access access, const char *what, const struct pbft_slice *key)
{
	char text[PBFT_ROLE_REFUSAL_MAX];

	mvcc_put_bytes(m->out, text, pbft_role_refusal(text, m->op->role, access, what,
						       key ? key->data : NULL, key ? key->len : 0));
	return PBFT_MVCC_DENIED;
}

int mvcc_check_range(struct mvcc *m, enum pbft_access access, const struct mvcc_range *r)
{
	return mvcc_may(m, access, r) ? 0 :
	       mvcc_deny(m, access, r->end.len ? "the whole range from" : "the key", &r->key);
}

int mvcc_check_writer(struct mvcc *m)
{
	return pbft_role_writes(m->op->role) ? 0 : mvcc_deny(m, PBFT_ACCESS_WRITE, "any key", NULL);
}

static enum pbft_access access_of(const struct mvcc_entry *e)
{
	return mvcc_is_write(e) ? PBFT_ACCESS_WRITE : PBFT_ACCESS_READ;
}

/* Both branches of a transaction count, because which one runs depends on the data. */
void mvcc_find_denied(const struct mvcc *m, struct mvcc_requests *rq)
{
	struct mvcc_entry *entry = rq->entry;

	rq->denied = 0;
	for (u32 top = 0; m->op->role && top < rq->count; top = entry[top].end) {
		for (const struct mvcc_entry *e = entry + top; e < entry + entry[top].end; e++) {
			if (e->type == PBFT_MVCC_TXN || mvcc_may(m, access_of(e), &e->range))
				continue;
			entry[top].denied = e;
			rq->denied++;
			break;
		}
	}
}

int mvcc_check_request(struct mvcc *m, const struct mvcc_entry *e)
{
	return e->denied ? mvcc_check_range(m, access_of(e->denied), &e->denied->range) : 0;
}
