/* SPDX-License-Identifier: GPL-2.0 */
/* A journal's file or device goes from one epoch to the next. All leave a sentence in @why. */
#ifndef PBFT_LIB_JOURNAL_EPOCH_H
#define PBFT_LIB_JOURNAL_EPOCH_H

#include "file.h"

/**
 * pbft_journal_file_begin() - make a journal one of the epoch of @cfg
 * @path: of a file or device that is there, and that no replica uses
 * @cfg: of the new epoch; cfg->self is this replica's place there
 * @head: where the epoch begins; NULL: the replica may have voted in it, and has forgotten
 * @app: digest of the state at @head
 * @has_state: the application has that state on record
 * @why: the sentence, when it fails
 * @why_len: bytes at @why
 *
 * See pbft_journal_begin(). Return: as that, or as pbft_journal_file_open(); -ENOENT.
 */
int pbft_journal_file_begin(const char *path, const struct pbft_config *cfg,
			    const struct pbft_log_head *head, const struct pbft_digest *app,
			    bool has_state, char *why, size_t why_len);

/* Is it of @epoch and whole, with all that its replica has promised? No replica uses it. */
bool pbft_journal_file_remembers(const char *path, u32 epoch);

/* These two only read, and work while a replica uses the journal. */

/* Return: 0; -ENODATA: it is blank; -EBADMSG: damaged, or no journal; or another -errno. */
int pbft_journal_file_epoch(const char *path, u32 *epoch, char *why, size_t why_len);
/* Is it large enough to begin the epoch of @cfg? Return: 0; -ENOSPC; or another -errno. */
int pbft_journal_file_fits(const char *path, const struct pbft_config *cfg, char *why,
			   size_t why_len);

#endif /* PBFT_LIB_JOURNAL_EPOCH_H */
