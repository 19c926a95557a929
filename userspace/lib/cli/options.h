/* SPDX-License-Identifier: GPL-2.0 */
/* The option parser of all programs. A program describes its options in a table. */
#ifndef PBFT_LIB_CLI_OPTIONS_H
#define PBFT_LIB_CLI_OPTIONS_H

#include <linux/kernel.h>

#include "values.h"

#define VALUES_MAX	32

struct values {
	int count;
	int max;		/* 0: VALUES_MAX */
	const char *v[VALUES_MAX];
};

/* The option --@name. The parser adds --help and --version to each table. */
struct opt {
	const char *name;
	char letter;		/* the option's short form, such as 'o'; 0: none */

	/* One of these receives the option. It takes a value unless @flag is set. */
	bool *flag;
	const char **value;
	struct values *values;	/* for an option that may be repeated */
	u64 *number;		/* a number, a size or a time in @range */
	u32 *number32;
	/* Store the value in @to, and return as the parsers of values.h do. */
	const char *(*parse)(void *to, const char *text);

	struct range range;
	void *to;
	bool *given;		/* if not NULL, set when the option is given */
	/*
	 * Abbreviations of up to this many letters mean this option, although a newer one begins
	 * with them too. Scripts may use them.
	 */
	u8 claims;
	char tag;		/* for the program's own rules about which options go together */
};

struct command_line {
	const struct opt *opts;
	int n_opts;		/* at most 64 */
	bool in_order;		/* the options end at the first word that is not one */
	bool once;		/* refuse a second value for an option; otherwise the last counts */

	/* These are for read_options(). */
	const char *help;
	void (*begin_help)(void);	/* prints what comes before @help; may be NULL */
	int lost_status;	/* the exit status if the help or the version cannot be written */

	/* The results of parse_options(). */
	u64 given;		/* a bitmap of indexes into @opts */
	char **args;		/* the words that are not options, followed by NULL */
	int n_args;
	char error[512];	/* may contain any bytes from the command line */
};

#define OPTIONS(table)	.opts = (table), .n_opts = ARRAY_SIZE(table)

enum parsed { PARSED_OK, PARSED_HELP, PARSED_VERSION, PARSED_ERROR };

/*
 * Parse the options in @argv, and print nothing. The first error is kept in @cl->error. The options
 * after it still take effect, so that --json applies to that error.
 */
enum parsed parse_options(struct command_line *cl, int argc, char **argv);
/*
 * Like parse_options(), but print the help, the version or the error, and then exit (error.c).
 * Words that are not options are an error if there are more than @max_args.
 */
void read_options(struct command_line *cl, int argc, char **argv, int max_args);
/* Report an error in the command line, and exit with status 2. */
void bad_usage(const char *fmt, ...) __attribute__((format(printf, 1, 2), noreturn));

#endif /* PBFT_LIB_CLI_OPTIONS_H */
