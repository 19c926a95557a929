/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a daemon tells the other members about itself: its service's version and its features. The
 * daemon publishes this as a signed certificate of kind PBFT_REQUIREMENTS, in the field that holds
 * a digest in other certificates.
 */
#ifndef PBFT_LIB_CERTIFICATE_REQUIREMENTS_H
#define PBFT_LIB_CERTIFICATE_REQUIREMENTS_H

#include "certificate.h"

/* pbftctl of release 0.5.0 turns Encrypt on only if every voter has this. */
#define PBFT_SUPPORTS_ENCRYPT	0x01

union pbft_requirements {
	struct pbft_digest digest;
	struct {
		__le32 version;		/* the service's version */
		__le32 supports;	/* PBFT_SUPPORTS_* */
	};
};

#endif /* PBFT_LIB_CERTIFICATE_REQUIREMENTS_H */
