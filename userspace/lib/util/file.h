/* SPDX-License-Identifier: GPL-2.0 */
/* Reads and writes small files in one piece. All functions return 0 or -errno. */
#ifndef PBFT_LIB_UTIL_FILE_H
#define PBFT_LIB_UTIL_FILE_H

#include <linux/types.h>

/*
 * Read the file @path into *@data, which the caller frees and which has space for a NUL after the
 * contents. Return -EFBIG if the file has more than @max bytes.
 */
int pbft_file_read(const char *path, size_t max, u8 **data, size_t *len);
/* Read a text file and convert it to UTF-8. The error message in @err names the file. */
int pbft_file_text(const char *path, size_t max, char **text, char *err, size_t errlen);
/* Replace a file atomically and durably. It keeps its owner and mode; a new file is private. */
int pbft_file_replace(const char *path, const void *data, size_t len);
/* Like pbft_file_replace(), but without syncing, so a power cut may leave any contents. */
int pbft_file_replace_nosync(const char *path, const void *data, size_t len);
/* Make the name @path durable in its directory. */
int pbft_file_sync_name(const char *path);

#endif /* PBFT_LIB_UTIL_FILE_H */
