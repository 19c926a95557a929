/* SPDX-License-Identifier: GPL-2.0 */
/* The state of the cluster file's parser, which parse.c and validate.c share. */
#ifndef PBFT_LIB_CONFIG_PARSER_H
#define PBFT_LIB_CONFIG_PARSER_H

#include "cluster.h"

enum section {
	SEC_NONE,
	SEC_CLUSTER,
	SEC_REPLICA,
	SEC_CLIENT,
	SEC_ADMIN,
};

/* One [Replica], [Client] or [Admin] section, and the line at which it begins. */
struct entry {
	struct pbft_node node;
	u32 weight;		/* 0 if the section has no Weight */
	enum section is;
	u32 line;
};

struct parser {
	struct pbft_cluster *c;
	const char *name;
	char *err;
	size_t errlen;
	int rc;			/* the first error as -errno, or 0 */

	const char *text;	/* the text that is still to be parsed */
	u32 line;

	enum section section;
	u32 section_line;
	u32 cluster_line;	/* line number of [Cluster]; 0: not seen yet */
	u64 seen;		/* bitmap of the keys seen in this section, by index in its table */
	bool faults_set;
	bool plain_times;	/* a step at a cluster version before PBFT_SINCE_TIME_GRAMMAR */

	struct entry *entries;
	u32 n_entries, cap_entries;
};

/*
 * Record the error @rc with a message for @line, or for the whole file if @line is 0. Only the first
 * error is kept, and that one is returned.
 */
int pbft_parser_fail(struct parser *p, u32 line, int rc, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
#define fail(...)	pbft_parser_fail(__VA_ARGS__)

/*
 * Handle the line "@key = @value" after PBFT_MARK (marked.c). It is only a comment unless the
 * section has that key. Return 0 or p->rc.
 */
int pbft_parser_marked(struct parser *p, const char *key, const char *value);

/* Validate the parsed sections as a whole, and move them into p->c. Return 0 or p->rc. */
int pbft_parser_validate(struct parser *p);

#endif /* PBFT_LIB_CONFIG_PARSER_H */
