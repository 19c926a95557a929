/* SPDX-License-Identifier: GPL-2.0 */
/* Reads records ahead for a service that iterates. */
#ifndef PBFT_TOOLS_SERVICE_PAGES_H
#define PBFT_TOOLS_SERVICE_PAGES_H

#include "frames.h"

/* Like pbft_next(), but the key and the value are valid only until the next call of this file. */
bool pages_next(struct pbft_bytes prefix, struct pbft_bytes *key, struct pbft_bytes *value);
/* Call this when the service puts or deletes @key. */
void pages_written(struct pbft_bytes key);
/* Call this when an operation ends. */
void pages_discard(void);

#endif /* PBFT_TOOLS_SERVICE_PAGES_H */
