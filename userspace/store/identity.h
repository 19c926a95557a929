/* SPDX-License-Identifier: GPL-2.0 */
/* The local record "id", which says whose database this is, and which releases may open it. */
#ifndef PBFT_STORE_IDENTITY_H
#define PBFT_STORE_IDENTITY_H

#include <linux/types.h>

#define PBFT_FORMAT_MAGIC	"PBFTKVDB"
/* A database has this format once its replica has voted for @version, or its state has it. */
#define PBFT_FORMAT_OF(version)	((version) + 2)

struct pbft_id_rec {
	char magic[8] __nonstring;
	__le32 version;
	__le32 epoch;
	__le64 cluster;
	__le32 self;
	__le32 reserved;
} __packed;

#endif /* PBFT_STORE_IDENTITY_H */
