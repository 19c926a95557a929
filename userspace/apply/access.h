/* SPDX-License-Identifier: GPL-2.0 */
/* Checks an operation against its client's role before a service sees it. */
#ifndef PBFT_APPLY_ACCESS_H
#define PBFT_APPLY_ACCESS_H

#include "execute.h"

/* If op->role does not allow @op, make the refusal its result and return true. */
bool pbft_access_refuse(struct pbft_op *op, enum pbft_handler handler);
/* Will the service execute @p? One that is told its operations in advance must get no others. */
bool pbft_reaches_service(const struct pbft_store *st, const struct pbft_planned *p);

#endif /* PBFT_APPLY_ACCESS_H */
