// SPDX-License-Identifier: GPL-2.0
/* Key ranges for the mvcc service. */
#include "mvcc.h"

void pbft_mvcc_prefix(struct pbft_slice prefix, struct pbft_slice *key, struct pbft_slice *end,
		      u8 buf[PBFT_MVCC_KEY_MAX + 1])
{
	size_t len = min_t(size_t, prefix.len, MVCC_BOUND_MAX);

	/* An empty prefix matches all keys, so start at the smallest valid key: one zero byte. */
	*key = len ? prefix : (struct pbft_slice){ "", 1 };
	memcpy(buf, key->data, len);
	while (len && buf[len - 1] == 0xff)
		len--;
	if (len)
		buf[len - 1]++;
	else
		buf[len++] = 0;
	*end = (struct pbft_slice){ buf, len };
}
