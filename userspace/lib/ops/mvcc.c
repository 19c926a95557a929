// SPDX-License-Identifier: GPL-2.0
/* Key ranges for the mvcc service. */
#include "mvcc.h"

static void set_range(struct pbft_slice prefix, size_t buf_size, struct pbft_slice *key,
		      struct pbft_slice *end, u8 *buf)
{
	size_t len = min(prefix.len, buf_size);

	/* An empty prefix matches all keys, so start at the smallest valid key: one zero byte. */
	*key = len ? prefix : (struct pbft_slice){ "", 1 };
	memcpy(buf, key->data, len);
	/* An end that is a proper prefix of the start makes the range empty. */
	*end = (struct pbft_slice){ buf, len };
	if (len < prefix.len)
		return;
	while (len && buf[len - 1] == 0xff)
		len--;
	if (len)
		buf[len - 1]++;
	else
		buf[len++] = 0;
	end->len = len;
}

void pbft_mvcc_prefix(struct pbft_slice prefix, struct pbft_slice *key, struct pbft_slice *end,
		      u8 buf[PBFT_MVCC_KEY_MAX + 1])
{
	set_range(prefix, PBFT_MVCC_KEY_MAX + 1, key, end, buf);
}

void pbft_mvcc_long_prefix(struct pbft_slice prefix, struct pbft_slice *key, struct pbft_slice *end,
			   u8 buf[PBFT_MVCC_LONG_KEY_MAX + 1])
{
	set_range(prefix, PBFT_MVCC_LONG_KEY_MAX + 1, key, end, buf);
}
