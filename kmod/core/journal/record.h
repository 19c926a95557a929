/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Serialization of PBFT_OUT_PERSIST records. All hosts use the same format. All integers are little
 * endian.
 */
#ifndef PBFT_CORE_JOURNAL_RECORD_H
#define PBFT_CORE_JOURNAL_RECORD_H

#include "core/core.h"

struct pbft_record_disk {
	__le32 len;		/* length of the whole record, padded to 8 bytes */
	__le32 msg_len;		/* length of @msg, without padding */
	u8 code;		/* enum pbft_persist */
	u8 again;		/* 1: compaction wrote this as a repeat of an earlier record */
	u8 reserved[6];		/* 0 */
	__le64 seq;
	__le64 view;
	__le64 time;
	struct pbft_digest digest;
	struct pbft_digest chain;
	u8 msg[];
} __packed __aligned(8);

#define PBFT_RECORD_MAX	(sizeof(struct pbft_record_disk) + PBFT_MSG_MAX + \
			 PBFT_N_MAX * PBFT_MAC_LEN)

/* Return the encoded size in bytes of @out, a PBFT_OUT_PERSIST. No lock is needed. */
u32 pbft_record_size(const struct pbft_wire_id *id, const struct pbft_out *out);

/* Write the record of @out, pbft_record_size() bytes, to @dst for replica @self. No lock needed. */
void pbft_record_put(void *dst, const struct pbft_wire_id *id, u32 self,
		     const struct pbft_out *out);

/**
 * pbft_record_get() - decode the record at @data
 * @len: bytes available
 * @rec: filled in; the caller must put rec->buf if it is set
 *
 * This only checks lengths; pbft_restore() validates the message.
 * Return: the size of the record; -EBADMSG: not a valid record; -ENOMEM.
 */
int pbft_record_get(const struct pbft_wire_id *id, const void *data, u32 len,
		    struct pbft_record *rec);

const char *pbft_record_name(u8 code);

#endif /* PBFT_CORE_JOURNAL_RECORD_H */
