/* SPDX-License-Identifier: GPL-2.0 */
/* Files that one process has at a time, and may remove when it is done. */
#ifndef PBFT_LIB_UTIL_LOCK_H
#define PBFT_LIB_UTIL_LOCK_H

/*
 * Lock @fd, which @path was opened as, for as long as it is open. Return 0; -EWOULDBLOCK:
 * another has it; -ESTALE: removed or replaced before it was locked, so open it again; or
 * -errno. errno is set likewise.
 */
int pbft_lock(int fd, const char *path);

#endif /* PBFT_LIB_UTIL_LOCK_H */
