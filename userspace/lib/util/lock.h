/* SPDX-License-Identifier: GPL-2.0 */
/* Exclusive locks on files that their holder may remove when it is done. */
#ifndef PBFT_LIB_UTIL_LOCK_H
#define PBFT_LIB_UTIL_LOCK_H

/*
 * Lock @fd, which was opened from @path, until it is closed. Return 0; -EWOULDBLOCK if another
 * process has the lock; -ESTALE if the file was removed or replaced before it was locked and must
 * be opened again; or another -errno. errno is set accordingly.
 */
int pbft_lock(int fd, const char *path);

#endif /* PBFT_LIB_UTIL_LOCK_H */
