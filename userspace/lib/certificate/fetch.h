/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Fetches a certificate, a statement that voters have signed (certificate.h), from the members'
 * daemons by TCP, without ever blocking.
 */
#ifndef PBFT_LIB_CERTIFICATE_FETCH_H
#define PBFT_LIB_CERTIFICATE_FETCH_H

#include "certificate.h"

/* The requests for one certificate, at most one per member. A zeroed struct has none pending. */
struct pbft_cert_fetch {
	struct pbft_cert_id cert_id;
	u64 open;		/* bitmap of the members that have yet to answer */
	/*
	 * Bitmap of the members that answered the last request, even if they lack the certificate.
	 */
	u64 reached;
	u64 active_at;		/* when a request was last started, or data last arrived */
	struct pbft_cert_request {
		int fd;
		bool sent;
		u64 began;
		__le32 len;
		u32 got;
		u8 *answer;
	} to[PBFT_N_MAX];
};

/*
 * Start a non-blocking connection to the daemon of @node. Return the socket, or -1 on failure. It
 * also fails if the host name of @node has not been resolved yet: see pbft_cluster_resolve().
 */
int pbft_dial(const struct pbft_node *node);

/*
 * Request the certificate @cert_id from each member in the bitmap @who, unless a request to it is
 * pending. Pending requests for another certificate are cancelled.
 */
void pbft_cert_fetch_from(struct pbft_cert_fetch *a, const struct pbft_cluster *c, u64 who,
			  struct pbft_cert_id cert_id, u64 now);

static inline void pbft_cert_fetch_all(struct pbft_cert_fetch *a, const struct pbft_cluster *c,
				       struct pbft_cert_id cert_id, u64 now)
{
	pbft_cert_fetch_from(a, c, U64_MAX, cert_id, now);
}

/* Return the next answer, which the caller frees, or NULL. Its signatures are not verified. */
struct pbft_cert *pbft_cert_fetch_next(struct pbft_cert_fetch *a, u64 now);
/*
 * If a member has answered with a valid certificate that ends the epoch of @c, return the next
 * epoch's configuration, and otherwise NULL. The caller frees it with pbft_cluster_close(). The
 * cluster file that @c was loaded from is updated too: see pbft_cluster_save().
 */
struct pbft_cluster *pbft_cert_fetch_epoch(struct pbft_cert_fetch *a, const struct pbft_cluster *c,
					   u64 now);
/* Return when the caller should next check for answers, or U64_MAX if no request is pending. */
u64 pbft_cert_fetch_deadline(const struct pbft_cert_fetch *a, u64 now);
void pbft_cert_fetch_end(struct pbft_cert_fetch *a);

#endif /* PBFT_LIB_CERTIFICATE_FETCH_H */
