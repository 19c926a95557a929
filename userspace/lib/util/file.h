/* SPDX-License-Identifier: GPL-2.0 */
/* Reads small files in one piece, and writes files atomically. All functions return 0 or -errno. */
#ifndef PBFT_LIB_UTIL_FILE_H
#define PBFT_LIB_UTIL_FILE_H

#include <linux/limits.h>
#include <linux/types.h>
#include <sys/types.h>

struct pbft_path {
	char s[PATH_MAX + NAME_MAX];
};

struct pbft_path pbft_path_in(const char *dir, const char *name);

/*
 * Read the file @path into *@data, which the caller frees and which has space for a NUL after the
 * contents. Return -EFBIG if the file has more than @max bytes.
 */
int pbft_file_read(const char *path, size_t max, u8 **data, size_t *len);
/* Read a file through pbft_text_plain(). The error message in @err names the file. */
int pbft_file_text(const char *path, size_t max, char **text, char *err, size_t errlen);

enum {
	/* If O_TMPFILE works, the file has no name until it is complete, so a crash leaves none. */
	PBFT_FILE_UNNAMED = 1,
	PBFT_FILE_EXCL = 2,		/* fail with -EEXIST instead of replacing a file */
	/* The others are only for pbft_file_write(). */
	PBFT_FILE_SYNC = 4,		/* make the contents durable before they get the name */
	PBFT_FILE_INHERIT = 8,		/* keep the owner and the mode of a replaced file */
	PBFT_FILE_NO_UMASK = 16,
};

/* A file that appears completely or not at all. */
struct pbft_new_file {
	int fd, flags;
	const char *path;
	char temp[PATH_MAX];	/* the name of the unfinished file; empty if it has none */
};

/* Create, write to @f->fd, and commit. Call pbft_file_close() in any case. */
int pbft_file_create(struct pbft_new_file *f, const char *path, mode_t mode, int flags);
int pbft_file_commit(struct pbft_new_file *f);
void pbft_file_close(struct pbft_new_file *f);
/* Do all of that with the contents @data. */
int pbft_file_write(const char *path, const void *data, size_t len, mode_t mode, int flags);
/* Replace a file atomically and durably. It keeps its owner and mode; a new file is private. */
int pbft_file_replace(const char *path, const void *data, size_t len);
/* Like pbft_file_replace(), but without syncing, so a power cut may leave any contents. */
int pbft_file_replace_nosync(const char *path, const void *data, size_t len);
/* Write all @len bytes to @fd, which blocks. */
int pbft_write_all(int fd, const void *data, size_t len);
/* Make the name @path durable in its directory. */
int pbft_file_sync_name(const char *path);

#endif /* PBFT_LIB_UTIL_FILE_H */
