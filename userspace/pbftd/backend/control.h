/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The control socket, by which pbftctl treats a userspace replica like an instance in the kernel.
 */
#ifndef PBFT_PBFTD_BACKEND_CONTROL_H
#define PBFT_PBFTD_BACKEND_CONTROL_H

#include "pbftd/loop/task.h"

struct pbft_control;

/*
 * Listen at @path for commands to the backend @b, which must come from pbft_backend_user(). Return
 * 0, or -errno with an error message in @err.
 */
int pbft_control_open(struct pbft_control **out, const char *path, struct pbft_backend *b,
		      char *err, size_t errlen);

/* The functions below accept a NULL @c. */
void pbft_control_event(struct pbft_control *c, enum pbft_nl_event event, u32 suspect);
/*
 * Remove the socket's file. Call this while the database is still locked, because afterwards
 * another daemon may own the path.
 */
void pbft_control_unlink(struct pbft_control *c);
/*
 * Close the socket, and answer a pending DOWN command with the shutdown error @errmsg, or "". Call
 * this once the replica has released everything.
 */
void pbft_control_close(struct pbft_control *c, const char *errmsg);

#endif /* PBFT_PBFTD_BACKEND_CONTROL_H */
