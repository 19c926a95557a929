// SPDX-License-Identifier: GPL-2.0
/* The digest of a frame. */
#include "layout.h"

void pbft_frame_digest(const struct frame_disk *f, struct pbft_digest *out)
{
	struct pbft_iov iov[2] = {
		{ f, offsetof(struct frame_disk, digest) },
		{ f->records, le32_to_cpu(f->len) - sizeof(*f) },
	};

	pbft_hash(out, iov, 2);
}
