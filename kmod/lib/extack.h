/* SPDX-License-Identifier: GPL-2.0 */
/* Formats the error messages of netlink extended acknowledgements. */
#ifndef PBFT_LIB_EXTACK_H
#define PBFT_LIB_EXTACK_H

#include <linux/netlink.h>

/*
 * Refuse, in a sentence for a person. @attr: what it is about, or NULL. Returns
 * @err, so that a refusal is one statement.
 */
__printf(4, 5)
int pbft_refuse(struct netlink_ext_ack *extack, const struct nlattr *attr,
		int err, const char *fmt, ...);

/* The same with a sentence as it is, of any length, which lives for ever. */
int pbft_refuse_text(struct netlink_ext_ack *extack, const struct nlattr *attr,
		     int err, const char *text);

#endif /* PBFT_LIB_EXTACK_H */
