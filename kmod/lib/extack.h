/* SPDX-License-Identifier: GPL-2.0 */
/* Formats the error messages of netlink extended acknowledgements. */
#ifndef PBFT_LIB_EXTACK_H
#define PBFT_LIB_EXTACK_H

#include <linux/netlink.h>

/*
 * Reject a request with an error message. @attr: the offending attribute, or NULL. Returns @err, so
 * that the caller can return the result.
 */
__printf(4, 5)
int pbft_refuse(struct netlink_ext_ack *extack, const struct nlattr *attr,
		int err, const char *fmt, ...);

/* Like pbft_refuse(), but @text is not formatted, may have any length, and must be static. */
int pbft_refuse_text(struct netlink_ext_ack *extack, const struct nlattr *attr,
		     int err, const char *text);

#endif /* PBFT_LIB_EXTACK_H */
