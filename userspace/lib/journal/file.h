/* SPDX-License-Identifier: GPL-2.0 */
/* The file or block device that holds a journal (core/journal/journal.h), in userspace. */
#ifndef PBFT_LIB_JOURNAL_FILE_H
#define PBFT_LIB_JOURNAL_FILE_H

#include "core/journal/journal.h"

/* The name of a journal for which no option gives a path. */
#define PBFT_JOURNAL_FILE	"journal"

/* The state of the file before pbft_journal_file_open(). */
enum pbft_journal_prior {
	PBFT_JOURNAL_EXISTED,
	PBFT_JOURNAL_WAS_EMPTY,
	PBFT_JOURNAL_WAS_MISSING,
};

/**
 * pbft_journal_file_open() - open a replica's journal, or create it
 * @path: a file, which is created if it does not exist, or a block device
 * @size: bytes to allocate for a new file; an existing one keeps its size
 * @was: receives whether the file existed, for pbft_journal_file_undo()
 * @err: receives the error message
 * @errlen: bytes at @err
 *
 * The journal is locked exclusively as long as the file is open, which includes the time for which
 * the kernel holds a descriptor that was passed to it.
 *
 * Return: a descriptor, or -errno with a message in @err; -EBUSY if it is in use.
 */
int pbft_journal_file_open(const char *path, u64 size, enum pbft_journal_prior *was,
			   char *err, size_t errlen);

/*
 * The same for a replica with @cfg. If @size is 0, a new file gets 256 MB or a quarter of the free
 * space, whichever is less, but at least what @cfg needs. If the disk has no room for it, @err says
 * what would fit.
 */
int pbft_journal_file_open_for(const char *path, const struct pbft_config *cfg, u64 size,
			       enum pbft_journal_prior *was, char *err, size_t errlen);
/* Could a journal for @cfg be created at @path? Return 0, or -ENOSPC with that advice in @err. */
int pbft_journal_file_check_room(const char *path, const struct pbft_config *cfg, char *err,
				 size_t errlen);

/* Open and lock an existing journal for a tool, which needs none of its holes filled. */
int pbft_journal_file_open_as_is(const char *path, char *err, size_t errlen);

/*
 * Undo the creation of a journal after the replica has failed to start. Otherwise the next start
 * could not choose another journal size, and would conclude from the leftover records that the
 * replica has run before. The caller must have closed the journal. Return: 0 or -errno.
 */
int pbft_journal_file_undo(const char *path, enum pbft_journal_prior was);

/*
 * Open a journal read-only. This is refused while a replica uses it, because records that the
 * replica is replacing would look lost. Returns as pbft_journal_file_open().
 */
int pbft_journal_file_open_ro(const char *path, char *err, size_t errlen);

/*
 * Do the holes of the journal @fd fit on its disk? Beside a @running replica they may take only half
 * of the free space, so that a mistaken size does not stop its database. Return: 0, or -EFBIG with
 * a message about @path in @err.
 */
int pbft_journal_file_check_holes(int fd, const char *path, bool running, char *err, size_t errlen);

/*
 * Write zeros into the holes and unwritten extents between the offsets @from and @size, and flush
 * them. No replica may be using that range. Return: 0 or -errno.
 */
int pbft_journal_file_fill(int fd, u64 from, u64 size);

/* Set *@bytes to the size of the file or block device. Return: 0 or -errno. */
int pbft_journal_file_size(int fd, u64 *bytes);

/*
 * Return the I/O operations on *@fd for pbft_journal_open(). The pointer @fd must stay valid. The
 * _ro variant is read-only.
 */
struct pbft_journal_io pbft_journal_file_io(const int *fd);
struct pbft_journal_io pbft_journal_file_io_ro(const int *fd);

struct pbft_journal_file {
	int fd;
	bool direct;		/* @fd has O_DIRECT now */
	bool never_direct;	/* the file has refused that */
};

/*
 * Return I/O operations on @f that include write_durable(). They change the flags of f->fd, which
 * pbft_journal_file_buffer() restores.
 */
struct pbft_journal_io pbft_journal_file_io_direct(struct pbft_journal_file *f);
void pbft_journal_file_buffer(struct pbft_journal_file *f);

/* Convert between enum pbft_journal_mode and "none", "async", "sync". Parsing may give -EINVAL. */
const char *pbft_journal_mode_name(u32 mode);
int pbft_journal_mode_from_text(u32 *mode, const char *text);

#endif /* PBFT_LIB_JOURNAL_FILE_H */
