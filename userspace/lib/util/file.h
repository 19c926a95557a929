/* SPDX-License-Identifier: GPL-2.0 */
/* Small files, read and written whole. All return 0 or -errno. */
#ifndef PBFT_LIB_UTIL_FILE_H
#define PBFT_LIB_UTIL_FILE_H

#include <linux/types.h>

/* *@data is for free(), and has room for one more byte. -EFBIG: more than @max bytes. */
int pbft_file_read(const char *path, size_t max, u8 **data, size_t *len);
/* As text, however people have saved it. @err gets a sentence that names the file. */
int pbft_file_text(const char *path, size_t max, char **text, char *err, size_t errlen);
/* Durably, and whole or not at all. A file that is there keeps owner and mode; a new one is private. */
int pbft_file_replace(const char *path, const void *data, size_t len);
/* The same, but a power cut may leave anything there. */
int pbft_file_replace_lightly(const char *path, const void *data, size_t len);
/* Make the name @path durable in its directory. */
int pbft_file_sync_name(const char *path);

#endif /* PBFT_LIB_UTIL_FILE_H */
