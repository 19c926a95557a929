/* SPDX-License-Identifier: GPL-2.0 */
/*
 * While a tool reads the database of a running replica, LMDB reuses no page, so the file grows with
 * every write. A guard kills the tool if the file outgrows what the tool has written.
 */
#ifndef PBFT_STORE_FILES_READER_GUARD_H
#define PBFT_STORE_FILES_READER_GUARD_H

#include <stddef.h>

/* Guard this process if a daemon uses the database in @dir. Return 0 or -errno. */
int pbft_reader_guard_begin(const char *dir);
/* Call this before the database is closed. It does nothing without a guard. */
void pbft_reader_guard_end(void);

#endif /* PBFT_STORE_FILES_READER_GUARD_H */
