// SPDX-License-Identifier: GPL-2.0
/*
 * Makes input files rereadable, because pbft-kv load checks its whole input before it sends the
 * first record. The input is first copied to a temporary file if it is a pipe.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "input.h"
#include "lib/cli/cli.h"

#define CHUNK	65536

/* ---- temporary files ------------------------------------------------ */

/* Choose the directory for temporary files. Avoid /tmp, because it is often in memory. */
static const char *temporary_dir(void)
{
	const char *dir = getenv("TMPDIR");

	return dir && *dir ? dir : access("/var/tmp", W_OK) ? "/tmp" : "/var/tmp";
}

void report_temporary_file(void)
{
	report_error("cannot use a temporary file in %s: %s; set TMPDIR to use another directory",
		     temporary_dir(), strerror(errno));
}

int temporary_file(void)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s/pbft-kv.XXXXXX", temporary_dir());
	fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		report_temporary_file();
	else
		unlink(path);
	return fd;
}

/* Copy the rest of the input to a temporary file, and continue reading from there. */
static bool spool(struct input *in)
{
	const int fd = temporary_file();
	FILE *to = fd < 0 ? NULL : fdopen(fd, "w+");
	u8 chunk[CHUNK];
	bool good = true;
	size_t len;

	if (!to) {
		if (fd >= 0) {
			report_temporary_file();
			close(fd);
		}
		return false;
	}
	while (!ferror(to) && (len = fread(chunk, 1, CHUNK, in->file)))
		fwrite(chunk, 1, len, to);
	if (ferror(to) || fflush(to)) {
		report_temporary_file();
		good = false;
	}
	good = good && input_good(in);
	input_close(in);
	in->file = to;
	in->start = 0;
	return good && input_rewind(in);
}

/* ---- opening and reading -------------------------------------------- */

static bool failed(const struct input *in)
{
	report_error("%s: %s", in->path, strerror(errno));
	return false;
}

bool input_open(struct input *in, const char *path)
{
	struct stat st;

	*in = (struct input){ .path = path, .file = strcmp(path, "-") ? fopen(path, "re") : stdin };
	if (!in->file || fstat(fileno(in->file), &st))
		return failed(in);
	if (!S_ISREG(st.st_mode))
		return spool(in);
	in->start = ftello(in->file);
	return in->start >= 0 || failed(in);
}

void input_close(struct input *in)
{
	if (in->file && in->file != stdin)
		fclose(in->file);
	in->file = NULL;
}

bool input_rewind(struct input *in)
{
	return !fseeko(in->file, in->start, SEEK_SET) || failed(in);
}

bool input_good(const struct input *in)
{
	return !ferror(in->file) || failed(in);
}

ssize_t input_head(struct input *in, u8 *out, size_t size)
{
	const size_t len = fread(out, 1, size, in->file);

	return input_good(in) && input_rewind(in) ? (ssize_t)len : -1;
}

size_t input_field(struct input *in, char end, u8 *out, size_t size, bool *terminated)
{
	FILE *f = in->file;
	int c, last = 0;
	size_t len;

	for (len = 0; (c = getc_unlocked(f)) != EOF && c != end; len++, last = c)
		if (len < size)
			out[len] = c;
	*terminated = c != EOF;
	return len - (in->ends == LINES_CRLF && last == '\r');
}

int input_peek(struct input *in)
{
	return ungetc(getc_unlocked(in->file), in->file);
}

/* ---- text ----------------------------------------------------------- */

bool input_as_text(struct input *in, const char *advice)
{
	size_t lf = 0, crlf = 0, cr = 0;
	const char *wrong;
	u8 head[CHUNK];
	const ssize_t len = input_head(in, head, sizeof(head));
	int c, last = 0;

	if (len < 0)
		return false;
	for (; (c = getc_unlocked(in->file)) != EOF; last = c) {
		lf += c == '\n';
		crlf += c == '\n' && last == '\r';
		cr += last == '\r';
	}
	wrong = pbft_text_refusal(head, len) ?: cr && !lf ? PBFT_TEXT_BARE_CR : NULL;
	if (wrong)
		report_error("%s %s%s", in->path, wrong, advice);
	if (crlf || (!lf && last == '\r'))
		in->ends = crlf == lf ? LINES_CRLF : LINES_MIXED;
	in->start += pbft_text_bom(head, len);
	return !wrong && input_good(in) && input_rewind(in);
}
