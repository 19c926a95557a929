// SPDX-License-Identifier: GPL-2.0
#include <errno.h>

#include "wire.h"

int pbft_open_secret(struct pbft_mac_key *k, const u8 own_private[32], const u8 peer_public[32])
{
	struct pbft_digest secret;
	const int rc = pbft_shared_secret(secret.b, own_private, peer_public);

	if (rc)
		return rc;
	secret = pbft_hash_labelled("pbft open key v1", secret.b, sizeof(secret));
	pbft_mac_key_set(k, PBFT_MAC_HMAC_SHA256, secret.b, sizeof(secret));
	explicit_bzero(&secret, sizeof(secret));
	return 0;
}

/*
 * Return the digest that an answer's MAC covers. It includes the query, which names the voter that
 * was asked, so that one voter's answer cannot pass for another's. The MAC key alone does not
 * ensure that, since a faulty voter may have copied another's PublicKey.
 */
static struct pbft_digest exchange_digest(const struct pbft_open_answer *a,
					  const struct pbft_open_query *q)
{
	const struct pbft_iov iov[] = {
		{ q, sizeof(*q) },
		{ (const u8 *)a + sizeof(a->mac), pbft_open_answer_len(a) - sizeof(a->mac) },
	};
	struct pbft_digest d;

	pbft_hash(&d, iov, ARRAY_SIZE(iov));
	return d;
}

void pbft_open_seal(struct pbft_open_answer *a, const struct pbft_open_query *q,
		    const struct pbft_mac_key *k)
{
	const struct pbft_digest d = exchange_digest(a, q);

	pbft_mac(k, &d, sizeof(d), a->mac);
}

int pbft_open_receive(const struct pbft_open_answer *a, u32 len, const struct pbft_open_query *q,
		      const struct pbft_mac_key *k, struct pbft_open_response *response)
{
	struct pbft_digest d;

	if (len < PBFT_OPEN_ANSWER_HEAD)
		return -EAGAIN;
	if (pbft_open_answer_len(a) > sizeof(*a) || len > pbft_open_answer_len(a))
		return -EBADMSG;
	if (len < pbft_open_answer_len(a))
		return -EAGAIN;
	d = exchange_digest(a, q);
	if (!pbft_mac_ok(k, &d, sizeof(d), a->mac) || a->request_status > PBFT_OPEN_FORGOTTEN)
		return -EBADMSG;
	response->challenge = a->challenge;
	response->request_status = a->request_status;
	pbft_result_digest(&response->outcome, a->status, a->result, le16_to_cpu(a->result_len));
	return 0;
}
