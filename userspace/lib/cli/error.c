// SPDX-License-Identifier: GPL-2.0
/* Error reporting shared by all programs: errors, bad options and lost output. */
#include <errno.h>
#include <getopt.h>
#include <string.h>

#include "output.h"
#include "cli.h"

const char *program_name;

void report_error(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_error(program_name ?: program_invocation_short_name, fmt, ap);
	va_end(ap);
}

void find_json(int argc, char **argv, const char *letters, const struct option *options, int json)
{
	char in_order[64];
	int opt;

	snprintf(in_order, sizeof(in_order), "-%s", letters);
	while ((opt = getopt_long(argc, argv, in_order, options, NULL)) != -1)
		wants_json |= opt == json;
	optind = 0;
}

/* Is @arg an abbreviation of any of @options? */
static bool abbreviates(const char *arg, const struct option *options)
{
	for (; options->name; options++)
		if (!strncmp(options->name, arg + 2, strcspn(arg + 2, "=")))
			return true;
	return false;
}

void wrong_option(int opt, char **argv, const struct option *options)
{
	const char *last = argv[optind - 1], *next = argv[optind] ?: "";
	/*
	 * Is the bad option inside a group of short options, such as -xq? getopt_long() advances
	 * optind past a group only at its last letter, so the group is then @next, not @last.
	 */
	const bool in_group = next[0] == '-' && next[1] != '-' && strchr(next, optopt);
	const char *name = program_name ?: program_invocation_short_name;

	if (opt == ':')
		report_error("%s needs a value: try %s --help", last, name);
	else if (!optopt && abbreviates(last, options))
		report_error("the abbreviation %s is ambiguous: try %s --help", last, name);
	else if (!optopt)
		report_error("unknown option %s: try %s --help", last, name);
	else if (!in_group && !strncmp(last, "--", 2) && strchr(last, '='))
		report_error("%s: this option takes no value; try %s --help", last, name);
	else
		report_error("unknown option -%c: try %s --help", optopt, name);
}

bool output_complete(void)
{
	const int lost = pbft_output_end();

	progress_end();
	if (lost && lost != EPIPE)
		report_error("standard output cannot be written: %s", strerror(lost));
	return !lost;
}
