/* SPDX-License-Identifier: GPL-2.0 */
/* Signed notes as C2SP specifies them, with the Ed25519 signatures of a roster's voters. */
#ifndef PBFT_LIB_LEDGER_NOTE_H
#define PBFT_LIB_LEDGER_NOTE_H

#include "lib/crypto/sign.h"
#include "roster.h"

/* The valid signatures of one text, by the ids of the voters. */
struct pbft_note_signatures {
	u64 signers;
	u8 b[PBFT_N_MAX][PBFT_SIGNATURE_LEN];
};

/* Add the @signature of @text by @voter to @s, if it is valid. Return 1 if so, 0, or -ENOMEM. */
int pbft_note_add(struct pbft_note_signatures *s, const struct pbft_roster *r, u32 voter,
		  const u8 signature[PBFT_SIGNATURE_LEN], struct span text);

static inline bool pbft_note_has_quorum(const struct pbft_roster *r, u64 signers)
{
	return pbft_roster_weight(r, signers) >= r->quorum;
}

/*
 * Append the note of @text to @out. It has no more of the signatures @s than a quorum needs, because
 * a reader would not notice damage to a spare one. The caller checks out->lost.
 */
void pbft_note_print(struct buf *out, struct span text, const struct pbft_roster *r,
		     const struct pbft_note_signatures *s);

/* A note that has been split, but not verified. Each line of both parts has its newline. */
struct pbft_note {
	struct span text, signatures;
};

/* Remove the note with which @rest begins. Return false if it is malformed. */
bool pbft_note_parse(struct pbft_note *note, struct span *rest);
/*
 * Set *@signers to the voters of @r that have signed @note. Signatures of other keys are ignored.
 * Return 0 if the signers are a quorum, -ENOMEM, or else -EBADMSG.
 */
int pbft_note_verify(const struct pbft_note *note, const struct pbft_roster *r, u64 *signers);

#endif /* PBFT_LIB_LEDGER_NOTE_H */
