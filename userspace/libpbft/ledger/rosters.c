// SPDX-License-Identifier: GPL-2.0
#include "lib/membership/members.h"
#include "rosters.h"

int pbft_call_until(typeof(pbft_client_call) *call, struct pbft_client *client, const void *op,
		    u32 len, u64 deadline, struct buf *result, char *why)
{
	const u64 now = now_ns();
	void *data = NULL;
	u32 size = 0;
	u8 status;
	const int rc = now >= deadline ? -ETIMEDOUT :
		       call(client, op, len, deadline == U64_MAX ? 0 : deadline - now, &status, &data,
			    &size);

	buf_free(result);
	*result = (struct buf){ .data = data, .len = size, .cap = size };
	if (rc)
		snprintf(why, PBFT_PROOF_WHY_MAX, "%s", pbft_client_explain(client, rc));
	else if (pbft_is_revoked_text(data, size))
		return snprintf(why, PBFT_PROOF_WHY_MAX, PBFT_REVOKED_TEXT), -EACCES;
	return rc;
}

/* Append piece @number to @text. Return 1, 0 after the last one, or -errno. */
static int fetch_piece(struct buf *text, struct pbft_client *client, u32 number, u64 deadline,
		       char *why)
{
	const struct {
		char magic[8] __nonstring;
		u8 code;
		__le32 number;
	} __packed op = { PBFT_MEMBERS_MAGIC, PBFT_MEMBERS_ROSTERS, cpu_to_le32(number) };
	struct buf result = {};
	int ret = pbft_call_until(pbft_client_call, client, &op, sizeof(op), deadline, &result, why);

	if (!ret && (result.len < PBFT_MEMBERS_HEAD || memcmp(result.data, op.magic, sizeof(op.magic)) ||
		     result.data[sizeof(op.magic)])) {
		snprintf(why, PBFT_PROOF_WHY_MAX, "the voters sign nothing, because that needs a cluster with administrators, and cluster version 7: see pbftctl members");
		ret = -EOPNOTSUPP;
	}
	if (!ret && text->len > PBFT_CHAIN_MAX)
		ret = pbft_invalid(why, "the chain of the cluster's rosters is too long");
	if (!ret)
		ret = buf_add(text, result.data + PBFT_MEMBERS_HEAD, result.len - PBFT_MEMBERS_HEAD) ?:
		      result.len > PBFT_MEMBERS_HEAD;
	buf_free(&result);
	return ret;
}

int pbft_rosters_fetch(struct pbft_rosters *r, struct pbft_client *client,
		       const struct pbft_trust *trust, u64 deadline, char *why)
{
	int ret = 1;

	pbft_rosters_free(r);
	for (u32 number = 0; ret > 0; number++)
		ret = fetch_piece(&r->text, client, number, deadline, why);
	return ret ?: pbft_chain_read(&r->chain, span_of(&r->text), trust, why);
}

void pbft_rosters_free(struct pbft_rosters *r)
{
	pbft_chain_free(&r->chain);
	buf_free(&r->text);
}
