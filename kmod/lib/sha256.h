/* SPDX-License-Identifier: GPL-2.0 */
/* Setup and teardown of the SHA-256 transform behind pbft_hash() (core/base/hash.h). */
#ifndef PBFT_LIB_SHA256_H
#define PBFT_LIB_SHA256_H

int pbft_hash_init(void);
void pbft_hash_exit(void);

#endif /* PBFT_LIB_SHA256_H */
