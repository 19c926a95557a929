/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The TCP stream in which a daemon sends a snapshot to a client. It begins with a random salt. Each
 * frame then has a length(4), that many encrypted bytes, and their tag. The key is derived from the
 * salt and from the X25519 secret of the two, and the nonce counts the frames.
 */
#ifndef PBFT_SNAPSHOT_STREAM_H
#define PBFT_SNAPSHOT_STREAM_H

#include "lib/crypto/aead.h"
#include "snapshot.h"

#define PBFT_SAVE_MAGIC	"pbftsave"
#define PBFT_FRAME_MAX	(64u << 10)

struct pbft_save_request {
	char magic[8] __nonstring;
	__le64 since;		/* the snapshot must include this batch */
	u8 public_key[32];	/* of the client */
	struct pbft_digest mac;
};

struct pbft_digest pbft_save_request_mac(const struct pbft_save_request *rq, const u8 secret[32]);

struct pbft_snap_stream {
	struct pbft_snap_file file;	/* file.fd is the socket, which blocks for a sender */
	u64 deadline;			/* for receiving */
	struct pbft_aead aead;
	u64 frames;
};

/* Send or receive the salt. These return 0 or -errno. Always free s->aead. */
int pbft_stream_begin_sending(struct pbft_snap_stream *s, const u8 secret[32]);
int pbft_stream_begin_receiving(struct pbft_snap_stream *s, const u8 secret[32]);
/* Receive a frame into @data, which holds PBFT_FRAME_MAX bytes. Return its length, 0 or -errno. */
ssize_t pbft_stream_receive(struct pbft_snap_stream *s, void *data);

#endif /* PBFT_SNAPSHOT_STREAM_H */
