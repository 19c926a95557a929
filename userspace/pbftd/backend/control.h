/* SPDX-License-Identifier: GPL-2.0 */
/* The control socket, by which pbftctl treats a userspace replica like an instance in the kernel. */
#ifndef PBFT_PBFTD_BACKEND_CONTROL_H
#define PBFT_PBFTD_BACKEND_CONTROL_H

#include "pbftd/app/backend.h"

struct pbft_control;

/* For a backend of pbft_backend_user(). Return 0, or -errno with a sentence in @err. */
int pbft_control_open(struct pbft_control **out, const char *path, struct pbft_backend *b,
		      char *err, size_t errlen);
/* Answer what has come. Return true if the replica is to go down. */
bool pbft_control_poll(struct pbft_control *c);

/* These take NULL, too. */
int pbft_control_fd(const struct pbft_control *c);
void pbft_control_event(struct pbft_control *c, enum pbft_nl_event event, u32 suspect);
/* While the database is still ours: the next daemon may have the path. */
void pbft_control_unlink(struct pbft_control *c);
/* The replica is down and has let go of all. @trouble: why not in good order, or "". */
void pbft_control_close(struct pbft_control *c, const char *trouble);

#endif /* PBFT_PBFTD_BACKEND_CONTROL_H */
