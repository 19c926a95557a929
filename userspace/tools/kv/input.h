/* SPDX-License-Identifier: GPL-2.0 */
/* An input file that can be read several times, in constant memory. */
#ifndef PBFT_TOOLS_KV_INPUT_H
#define PBFT_TOOLS_KV_INPUT_H

#include <linux/types.h>
#include <stdio.h>

#include "lib/util/text.h"

struct input {
	const char *path;
	FILE *file;
	struct spool *spool;	/* what @file reads through, unless it is a regular file */
	off_t start;
	/*
	 * This is a property of the whole file, because a value may end with a CR. For a pipe, it
	 * changes to LINES_MIXED when input_field() meets the first line that ends differently.
	 */
	enum { LINES_LF, LINES_CRLF, LINES_MIXED } ends;
};

/* Functions that return bool report the cause before they return false. */

/* Open @path, where "-" is standard input. Call input_close() even if this fails. */
bool input_open(struct input *in, const char *path);
void input_close(struct input *in);
bool input_rewind(struct input *in);
/* Return false if a read has failed. Call this to tell an error from the end of the file. */
bool input_good(const struct input *in);
/* Copy at most @size bytes from the start of the file to @out. Return their number, or -1. */
ssize_t input_head(struct input *in, u8 *out, size_t size);
/*
 * Skip a byte-order mark from now on, and set @in->ends. If all lines end with CR LF, input_field()
 * drops the CR. @advice is appended to the refusal of a file that is no such text.
 */
bool input_as_text(struct input *in, const char *advice);

/*
 * Read up to and including the byte @end, and store at most @size of the preceding bytes in @out.
 * Return the number of preceding bytes. *@terminated is set if @end was found before the end of the
 * file. A field that an error interrupts is empty.
 */
size_t input_field(struct input *in, char end, u8 *out, size_t size, bool *terminated);
/*
 * Call this for each record of @size bytes when it is first read. A pipe that goes on for too long
 * without that fails, so that its copy stays in proportion to its records.
 */
void input_earn(struct input *in, size_t size);
/* Return the next byte without consuming it, or EOF. */
int input_peek(struct input *in);

/* Create an unnamed file in $TMPDIR or /var/tmp. Return its fd, or -1 after reporting why. */
int temporary_file(void);
void report_temporary_file(void);	/* report errno as a failure of a temporary file */

#endif /* PBFT_TOOLS_KV_INPUT_H */
