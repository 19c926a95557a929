/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The TCP protocol between an unregistered (open) client and a voter's daemon. The client sends
 * queries, and each has one answer.
 */
#ifndef PBFT_LIB_OPEN_WIRE_H
#define PBFT_LIB_OPEN_WIRE_H

#include "lib/crypto/crypto.h"
#include "open.h"

#define PBFT_OPEN_ASK_MAGIC	"pbftopn1"

/* A client's query about one request. If @request_len is not 0, the request itself follows. */
struct pbft_open_query {
	char magic[8] __nonstring;
	__le64 cluster;
	__le32 epoch;
	__le16 voter;
	__le16 request_len;
	u8 reply_key[32];	/* the client's X25519 public key, to authenticate the answer */
	/*
	 * @since and @id identify the request that the client asks about. @since is a copy of that
	 * request's field of the same name (struct pbft_open_request).
	 */
	__le64 since;
	u8 id[PBFT_DIGEST_LEN];
} __packed;

#define PBFT_OPEN_QUERY_MAX	(sizeof(struct pbft_open_query) + sizeof(struct pbft_open_request))

struct pbft_open_answer {
	u8 mac[PBFT_MAC_LEN];
	struct pbft_open_challenge challenge;
	u8 request_status, status;
	__le16 result_len;
	u8 result[PBFT_OPEN_RESULT_MAX];
} __packed;

#define PBFT_OPEN_ANSWER_HEAD	offsetof(struct pbft_open_answer, result)

static inline u32 pbft_open_answer_len(const struct pbft_open_answer *a)
{
	return PBFT_OPEN_ANSWER_HEAD + le16_to_cpu(a->result_len);
}

/*
 * Derive the key that authenticates answers. The return values are those of pbft_shared_secret().
 */
int pbft_open_secret(struct pbft_mac_key *k, const u8 own_private[32], const u8 peer_public[32]);
void pbft_open_seal(struct pbft_open_answer *a, const struct pbft_open_query *q,
		    const struct pbft_mac_key *k);
/*
 * Verify the untrusted answer @a to the query @q, of which @len bytes have arrived. Return 0 and
 * fill in *@response, -EAGAIN if the answer is incomplete, or -EBADMSG.
 */
int pbft_open_receive(const struct pbft_open_answer *a, u32 len, const struct pbft_open_query *q,
		      const struct pbft_mac_key *k, struct pbft_open_response *response);

#endif /* PBFT_LIB_OPEN_WIRE_H */
