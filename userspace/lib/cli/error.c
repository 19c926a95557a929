// SPDX-License-Identifier: GPL-2.0
/* Error reporting shared by all programs: errors, bad options and lost output. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/log_room.h"
#include "options.h"
#include "output.h"
#include "version.h"
#include "cli.h"

const char *program_name;
bool errors_are_a_log;

void report_error(const char *fmt, ...)
{
	static unsigned long dropped;
	va_list ap;

	if (errors_are_a_log && !pbft_log_has_room(program_name, &dropped))
		return;
	va_start(ap, fmt);
	print_error(program_name ?: program_invocation_short_name, fmt, ap);
	va_end(ap);
}

void bad_usage(const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	report_error("%s; try %s --help", text, program_name);
	exit(2);
}

void read_options(struct command_line *cl, int argc, char **argv, int max_args)
{
	switch (parse_options(cl, argc, argv)) {
	case PARSED_OK:
		if (cl->n_args > max_args)
			bad_usage("unexpected argument: \"%s\"", cl->args[max_args]);
		return;
	case PARSED_ERROR:
		bad_usage("%s", cl->error);
	case PARSED_HELP:
		if (cl->begin_help)
			cl->begin_help();
		fputs(cl->help, stdout);
		break;
	case PARSED_VERSION:
		pbft_print_version(program_name);
	}
	exit(output_complete() ? 0 : cl->lost_status);
}

bool output_complete(void)
{
	const int lost = pbft_output_end();

	progress_end();
	if (lost && lost != EPIPE)
		report_error("standard output cannot be written: %s", strerror(lost));
	return !lost;
}

bool protect_output(enum secrecy forbidden)
{
	struct stat st;

	if (fstat(STDOUT_FILENO, &st) || !S_ISREG(st.st_mode) || !(st.st_mode & forbidden))
		return true;
	/* Some file systems ignore a new mode without an error. */
	if (!fchmod(STDOUT_FILENO, st.st_mode & 0700) && !fstat(STDOUT_FILENO, &st) &&
	    !(st.st_mode & forbidden))
		return true;
	report_error("standard output is a file to which others have access (mode %03o), and its mode cannot be changed: use a file of your own, or a pipe",
		     st.st_mode & 0777);
	return false;
}
