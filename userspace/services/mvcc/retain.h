/* SPDX-License-Identifier: GPL-2.0 */
/* The callbacks history() and retain() of struct pbft_service_ops. */
#ifndef PBFT_SERVICES_MVCC_RETAIN_H
#define PBFT_SERVICES_MVCC_RETAIN_H

#include "mvcc.h"

int mvcc_history(struct pbft_store *st, u32 epoch, u32 voter, struct pbft_history *h);
int mvcc_retain(struct pbft_op *op, const struct pbft_ballot *b);

#endif /* PBFT_SERVICES_MVCC_RETAIN_H */
