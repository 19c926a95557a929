/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_STORE_EVIDENCE_H
#define PBFT_STORE_EVIDENCE_H

#include "store.h"

#define PBFT_EVIDENCE_FILE	"evidence"

/* Append a line with users' data to that file in the database's directory. Errors are ignored. */
void pbft_store_note_evidence(const struct pbft_store *st, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif /* PBFT_STORE_EVIDENCE_H */
