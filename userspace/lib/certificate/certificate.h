/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A certificate is a statement that a quorum of an epoch's voters has signed, for example that the
 * epoch has ended. Anybody who has that epoch's cluster file can verify it.
 * Documentation/develop/wire-format.rst and internals/epochs.rst specify the format.
 */
#ifndef PBFT_LIB_CERTIFICATE_CERTIFICATE_H
#define PBFT_LIB_CERTIFICATE_CERTIFICATE_H

#include "lib/config/cluster.h"
#include "lib/crypto/sign.h"

#define PBFT_CERT_MAGIC	"pbftask1"
#define PBFT_CERT_MAX	(1u << 20)	/* max. bytes in a certificate */

enum pbft_cert_kind {
	/*
	 * Puts the first cluster file into the replicated state, as the initial membership. The
	 * digest is that of the cluster file.
	 */
	PBFT_CERT_BOOTSTRAP,
	/*
	 * Ends an epoch. Its digest is that of the epoch's final state, and its text is the next
	 * epoch's cluster file.
	 */
	PBFT_CERT_EPOCH,
	/*
	 * The next four kinds report that the service has failed while executing one operation
	 * (pbftd/membership/failure_vote.c).
	 */
	PBFT_FAILURE,		/* a vote to refuse the failing operation; needs a quorum */
	PBFT_FAILURE_UNANIMOUS,	/* a vote to refuse the operation; needs all voters */
	PBFT_CRASH_REPORT,	/* the service exits on its own during the operation */
	PBFT_RESOURCE_REPORT,	/* the operation exhausts the service's time or memory */
	/*
	 * Tells other members which service version and features a daemon has (requirements.h). The
	 * text is the name of its service, and seq is the size of its state.
	 */
	PBFT_REQUIREMENTS,
	/*
	 * Lets the voters of a new cluster confirm that none of them has run before
	 * (pbftd/first_start.h). Its text lists one random nonce for each voter, which "pbftctl
	 * join" generated when it installed that voter.
	 */
	PBFT_CERT_JOIN,
	/*
	 * A standby's health report for pbftctl doctor, signed by that standby alone. The text
	 * field cannot hold NUL bytes, so it carries the struct pbft_standby_report hex-encoded.
	 */
	PBFT_STANDBY_REPORT,
	/*
	 * The other voters' PBFT_CERT_JOIN certificates, which a daemon passes on. The text has
	 * them hex-encoded, each with its own signature, so this certificate needs none.
	 */
	PBFT_CERT_JOIN_RELAY,
	PBFT_CERT_KINDS,
};

/*
 * "pbftctl join" leaves the voter's nonce for PBFT_CERT_JOIN in this file, in the daemon's
 * directory "members".
 */
#define PBFT_JOIN_FILE		"joining"
/* join --run gives that file this name instead, until pbftctl begin renames it. */
#define PBFT_HELD_JOIN_FILE	"held"
#define PBFT_JOIN_NONCE_LEN	32	/* length of a PBFT_CERT_JOIN nonce in hex digits */

#define PBFT_FAILURE_KINDS	4

/* The id of a certificate. It is also the request by which a certificate is fetched. */
struct pbft_cert_id {
	char magic[8] __nonstring;
	__le64 cluster;
	__le32 epoch;
	__le16 kind;
	/*
	 * In a failure report, @operation and @batch identify the failed operation. In other
	 * certificates both are 0.
	 */
	__le16 operation;
	__le64 batch;
} __packed;

/* The header is followed by the NUL-terminated text, and then by the signatures. */
struct pbft_cert {
	__le32 len;		/* total bytes, including the signatures */
	/* The signatures cover everything from this field to the end of the text. */
	__le32 text_len;
	struct pbft_cert_id cert_id;
	/*
	 * In the certificate that ends an epoch, @seq, @time and @chain describe the epoch's last
	 * batch. In PBFT_REQUIREMENTS, @seq is the size of the signer's state and @time is its
	 * clock. Otherwise they are 0.
	 */
	__le64 seq, time;
	u8 chain[PBFT_DIGEST_LEN];
	u8 digest[PBFT_DIGEST_LEN];
	char text[];
} __packed;

struct pbft_signature {
	u8 signer;
	u8 b[PBFT_SIGNATURE_LEN];
} __packed;

struct pbft_cert_id pbft_cert_id(const struct pbft_cluster *c, enum pbft_cert_kind kind);

/*
 * Allocate an unsigned certificate with space for all signatures, which the caller frees. @head may
 * be NULL. Return NULL if memory runs out.
 */
struct pbft_cert *pbft_cert_new(struct pbft_cert_id cert_id, const struct pbft_log_head *head,
				const struct pbft_digest *digest, const char *text);
/*
 * Append the signature of voter @signer to @s. Here and in pbft_cert_merge(), @s must come from
 * pbft_cert_new(), which leaves space for signatures. Return 0 or -errno.
 */
int pbft_cert_sign(struct pbft_cert *s, u32 signer, const u8 private_key[32]);
/* Copy the signatures of @other that are valid for the content of @s. Return the signers of @s. */
u64 pbft_cert_merge(struct pbft_cert *s, const struct pbft_cert *other,
		    const struct pbft_cluster *c);

/* Return the untrusted @data as a certificate if it is well formed and has @cert_id, else NULL. */
const struct pbft_cert *pbft_cert_parse(const void *data, size_t len, struct pbft_cert_id cert_id);
/* Set *@signers to the voters of @c whose signatures in @s are valid. Return 0 or -ENOMEM. */
int pbft_cert_signers(const struct pbft_cert *s, const struct pbft_cluster *c,
		      u64 *signers);
/* Return 1 if a quorum of the voters in @c has signed @s, 0 if not, or -ENOMEM. */
int pbft_cert_verify(const struct pbft_cert *s, const struct pbft_cluster *c);

/*
 * Verify @s, the certificate that ends the epoch of @c, and set *@next to the configuration of the
 * next epoch. Return 0, -EBADMSG or -ENOMEM.
 */
int pbft_cert_next_epoch(const struct pbft_cert *s, const struct pbft_cluster *c,
			 struct pbft_cluster **next);

#endif /* PBFT_LIB_CERTIFICATE_CERTIFICATE_H */
