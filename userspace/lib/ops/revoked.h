/* SPDX-License-Identifier: GPL-2.0 */
/* The result with which replicas refuse every operation of a revoked client, in any service. */
#ifndef PBFT_LIB_OPS_REVOKED_H
#define PBFT_LIB_OPS_REVOKED_H

#include <stdbool.h>
#include <string.h>

#define PBFT_REVOKED_TEXT	"this client was revoked"

static inline bool pbft_is_revoked_text(const void *result, size_t len)
{
	return len == strlen(PBFT_REVOKED_TEXT) && !memcmp(result, PBFT_REVOKED_TEXT, len);
}

#endif /* PBFT_LIB_OPS_REVOKED_H */
