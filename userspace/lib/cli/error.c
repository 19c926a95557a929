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
	opterr = 0;
	while ((opt = getopt_long(argc, argv, in_order, options, NULL)) != -1)
		wants_json |= opt == json;
	opterr = !wants_json;
	optind = 0;
}

void wrong_option(char **argv)
{
	if (opterr)
		report_error("try %s --help", program_name);
	else
		report_error("an option is unknown or lacks its value, near %s: try %s --help",
			     argv[optind - 1], program_name);
}

bool output_complete(void)
{
	const int lost = pbft_output_end();

	progress_end();
	if (lost && lost != EPIPE)
		report_error("standard output cannot be written: %s", strerror(lost));
	return !lost;
}
