/* SPDX-License-Identifier: GPL-2.0 */
/* C tables of the netlink family's specification, Documentation/netlink/specs/pbft.yaml. */
#ifndef PBFT_NL_SPEC_H
#define PBFT_NL_SPEC_H

#include <stdbool.h>
#include <stddef.h>
#include "linux/pbft.h"

enum spec_type {
	SPEC_PAD, SPEC_FLAG, SPEC_U8, SPEC_U32, SPEC_U64, SPEC_STRING, SPEC_BINARY,
	SPEC_NEST,
};

struct spec_attr {
	const char *name;		/* NULL ends the table */
	unsigned int id;
	enum spec_type type;
	const struct spec_attr *nested;
	unsigned int exact, min, max;	/* bytes; 0: not limited */
};

struct spec_op {
	const char *name;
	unsigned int cmd;
	bool request;			/* may be sent to the kernel */
	bool dump;
	unsigned int attrs[32];		/* attributes of the request or event; 0 ends the list */
};

extern const struct spec_attr spec_main[], spec_journal[], spec_recovery[], spec_node[], spec_counter[];
extern const struct spec_op spec_ops[];

/* Commands of a bound daemon carry PBFT_A_ID. All other commands carry the instance's name. */
static inline bool spec_from_daemon(unsigned int cmd)
{
	return (cmd >= PBFT_CMD_EXECUTED && cmd <= PBFT_CMD_PEER_SEND) ||
	       cmd == PBFT_CMD_FETCH_PROGRESS || cmd == PBFT_CMD_RECOVERY ||
	       cmd == PBFT_CMD_READ_DONE || cmd == PBFT_CMD_USAGE;
}

#endif /* PBFT_NL_SPEC_H */
