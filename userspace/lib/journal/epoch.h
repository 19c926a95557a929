/* SPDX-License-Identifier: GPL-2.0 */
/* Reinitializes a journal file or device for the next epoch. Error messages go to @why. */
#ifndef PBFT_LIB_JOURNAL_EPOCH_H
#define PBFT_LIB_JOURNAL_EPOCH_H

#include "file.h"

/**
 * pbft_journal_file_begin() - reinitialize a journal for the epoch of @cfg
 * @path: an existing file or device that no replica uses
 * @cfg: the configuration of the new epoch; cfg->self is this replica's id in it
 * @head: the log position at which the epoch begins, or NULL if the replica may already have voted
 *	in that epoch and lost those votes
 * @app: digest of the state at @head
 * @has_state: the application has stored that state durably
 * @why: receives the error message
 * @why_len: bytes at @why
 *
 * Return: as pbft_journal_begin() or pbft_journal_file_open(), or -ENOENT.
 */
int pbft_journal_file_begin(const char *path, const struct pbft_config *cfg,
			    const struct pbft_log_head *head, const struct pbft_digest *app,
			    bool has_state, char *why, size_t why_len);

/*
 * Return true if the journal belongs to @epoch, is intact, and records all votes of its replica. No
 * replica may be using it.
 */
bool pbft_journal_file_has_votes(const char *path, u32 epoch);
/* A replica of @cluster has refused the journal with -EXDEV. Say in @why whose it is. */
void pbft_journal_file_name_owner(const char *path, u64 cluster, char *why, size_t why_len);
/* Return true if the journal is intact, and its replica has voted for no batch. */
bool pbft_journal_file_has_no_batch(const char *path);

/* The next two functions only read the journal, so they work while a replica uses it. */

/*
 * Get the journal's epoch. Return: 0; -ENODATA if the journal is blank; -EBADMSG if it is damaged
 * or not a journal; or another -errno.
 */
int pbft_journal_file_epoch(const char *path, u32 *epoch, char *why, size_t why_len);
/* Check that the journal is large enough for the epoch of @cfg. Return: 0, -ENOSPC or -errno. */
int pbft_journal_file_fits(const char *path, const struct pbft_config *cfg, char *why,
			   size_t why_len);

#endif /* PBFT_LIB_JOURNAL_EPOCH_H */
