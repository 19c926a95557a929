/* SPDX-License-Identifier: GPL-2.0 */
/* The file or block device that holds a journal (core/journal.h), in userspace. */
#ifndef PBFT_LIB_JOURNAL_FILE_H
#define PBFT_LIB_JOURNAL_FILE_H

#include "core/journal/journal.h"

#define PBFT_JOURNAL_SIZE_DEFAULT	(256ull << 20)

/* How pbft_journal_file_open() found it. */
enum pbft_journal_was {
	PBFT_JOURNAL_WAS_THERE,
	PBFT_JOURNAL_WAS_EMPTY,
	PBFT_JOURNAL_WAS_NOT,
};

/**
 * pbft_journal_file_open() - open a journal for its replica, or make room for one
 * @path: of the file, made if it is not there, or of a block device
 * @size: bytes of a new file, which are allocated; an old one keeps its size
 * @was: for pbft_journal_file_undo()
 * @err: the sentence, when it fails
 * @errlen: bytes at @err
 *
 * No two can have it open at once. That lasts as long as the open file: with a
 * descriptor that was passed to the kernel, as long as the kernel has it.
 *
 * Return: a descriptor, or -errno with a sentence in @err; -EBUSY: in use.
 */
int pbft_journal_file_open(const char *path, u64 size, enum pbft_journal_was *was,
			   char *err, size_t errlen);

/*
 * No replica began with it: what was made for one, and closed since, is as it was. The
 * next attempt may want another size; and what a refused one has put on record, another
 * would take for its memory. Return: 0 or -errno.
 */
int pbft_journal_file_undo(const char *path, enum pbft_journal_was was);

/*
 * Open one to look at it: never written to, and nobody else does, or it would seem to
 * have lost what is being replaced. Returns as above.
 */
int pbft_journal_file_look(const char *path, char *err, size_t errlen);

/* Bytes of the file or device. Return: 0 or -errno. */
int pbft_journal_file_size(int fd, u64 *bytes);

/* For pbft_journal_open(); @fd must stay where it is. Looking writes nothing. */
struct pbft_journal_io pbft_journal_file_io(const int *fd);
struct pbft_journal_io pbft_journal_file_io_look(const int *fd);

/* "none", "async", "sync" and back; -EINVAL. enum pbft_journal_mode */
const char *pbft_journal_mode_name(u32 mode);
int pbft_journal_mode_from_text(u32 *mode, const char *text);

/* A number with K, M, or G; -EINVAL: it is none, or less than a journal needs. */
int pbft_journal_size_from_text(u64 *size, const char *text);

#endif /* PBFT_LIB_JOURNAL_FILE_H */
