/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Finds out whether libcrypto offers the algorithms that we take from it, because its configuration
 * or its build may leave some out. A function that fails for that reason returns -ENOPKG.
 */
#ifndef PBFT_LIB_CRYPTO_ALGORITHMS_H
#define PBFT_LIB_CRYPTO_ALGORITHMS_H

#include <stdbool.h>

enum pbft_need {
	PBFT_NEED_X25519 = 1 << 0,
	PBFT_NEED_ED25519 = 1 << 1,
	PBFT_NEED_AES_GCM = 1 << 2,
	PBFT_NEED_AES_CTR = 1 << 3,
	PBFT_NEED_ALL = (1 << 4) - 1,
};

/* Return 0, -ENOPKG if libcrypto lacks an algorithm in the bitmap @needs, or -ENOMEM. */
int pbft_crypto_require(unsigned int needs);
/*
 * Return why libcrypto has just failed to provide the algorithm @need: -ENOPKG or -ENOMEM. Its
 * error queue must have been empty before the attempt.
 */
int pbft_crypto_failure(enum pbft_need need);
/* Likewise, after libcrypto has failed to fetch the cipher @name. */
void pbft_cipher_failure(const char *name);
/* Has any function of this process found an algorithm to be missing? */
bool pbft_crypto_incomplete(void);
/* Like pbft_crypto_incomplete(), but false once pbft_crypto_missing_text() has been called. */
bool pbft_crypto_unreported(void);
/* The error message for -ENOPKG. It names the algorithm that was last found to be missing. */
const char *pbft_crypto_missing_text(void);

#endif /* PBFT_LIB_CRYPTO_ALGORITHMS_H */
