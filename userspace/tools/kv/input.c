// SPDX-License-Identifier: GPL-2.0
/*
 * Makes input files rereadable, because pbft-kv load checks its whole input before it sends the
 * first record. The input is first copied to a temporary file if it is a pipe, or if its encoding
 * or line ends must be converted.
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

/* Convert a chunk of the input, and write it to @to. A failed write shows in ferror(@to). */
typedef bool (*convert_fn)(struct input *in, u8 *chunk, size_t len, FILE *to, const void *arg);

/*
 * Read the next chunk into @chunk, which must hold CHUNK + 2 bytes, and return its length. With
 * @whole_line_ends, the chunk never ends between a CR and its LF.
 */
static size_t read_chunk(struct input *in, u8 *chunk, bool whole_line_ends)
{
	size_t len = fread(chunk, 1, CHUNK, in->file);

	if (whole_line_ends && len && chunk[len - 1] == '\r' && input_peek(in) == '\n')
		chunk[len++] = getc(in->file);
	return len;
}

/* Convert the rest of the input with @convert, and continue reading from the converted copy. */
static bool rewrite(struct input *in, convert_fn convert, const void *arg, bool whole_line_ends)
{
	const int fd = temporary_file();
	FILE *to = fd < 0 ? NULL : fdopen(fd, "w+");
	u8 chunk[CHUNK + 2];
	bool good = true;
	size_t len;

	if (!to) {
		if (fd >= 0) {
			report_temporary_file();
			close(fd);
		}
		return false;
	}
	while (good && !ferror(to) && (len = read_chunk(in, chunk, whole_line_ends)))
		good = convert(in, chunk, len, to, arg);
	if (good && (ferror(to) || fflush(to))) {
		report_temporary_file();
		good = false;
	}
	good = good && input_good(in);
	input_close(in);
	in->file = to;
	in->start = 0;
	return good && input_rewind(in);
}

static bool copy(struct input *in, u8 *chunk, size_t len, FILE *to, const void *arg)
{
	fwrite(chunk, 1, len, to);
	return true;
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
		return rewrite(in, copy, NULL, false);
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
	size_t len;
	int c;

	for (len = 0; (c = getc_unlocked(f)) != EOF && c != end; len++)
		if (len < size)
			out[len] = c;
	*terminated = c != EOF;
	return len;
}

int input_peek(struct input *in)
{
	return ungetc(getc_unlocked(in->file), in->file);
}

/* ---- converting encodings and line ends ------------------------------ */

/* Convert @chunk to UTF-8 according to the byte-order mark @mark. Write it to @to unless NULL. */
static bool decode(struct input *in, const u8 *mark, size_t mark_len, const u8 *chunk, size_t len,
		   FILE *to)
{
	size_t total = mark_len + len;
	u8 *text = malloc(total + 1);
	const char *wrong = "cannot be read: out of memory";

	if (text) {
		memcpy(mempcpy(text, mark, mark_len), chunk, len);
		wrong = pbft_text_utf8(&text, &total);
	}
	if (wrong)
		report_error("%s %s%s", in->path, wrong, in->advice);
	else if (to)
		fwrite(text, 1, total, to);
	free(text);
	return !wrong;
}

/* Convert a chunk from UTF-16. @arg is the byte-order mark. */
static bool from_utf16(struct input *in, u8 *chunk, size_t len, FILE *to, const void *arg)
{
	const u8 *mark = arg;
	const size_t high_byte = len - (mark[0] == 0xfe ? 2 : 1);

	/* If the chunk ends in the middle of a surrogate pair, read the second half too. */
	if (len == CHUNK && (chunk[high_byte] & 0xfc) == 0xd8)
		len += fread(chunk + len, 1, 2, in->file);
	return decode(in, mark, 2, chunk, len, to);
}

bool input_decode(struct input *in, const char *advice)
{
	u8 head[CHUNK];
	const ssize_t len = input_head(in, head, sizeof(head));

	if (len < 0)
		return false;
	in->advice = advice;
	if (len >= 2 && (!memcmp(head, "\xfe\xff", 2) || !memcmp(head, "\xff\xfe", 2))) {
		in->start += 2;
		return input_rewind(in) && rewrite(in, from_utf16, head, false);
	}
	if (!decode(in, head, 0, head, len, NULL))
		return false;
	if (len >= 3 && !memcmp(head, "\xef\xbb\xbf", 3))
		in->start += 3;
	return input_rewind(in);
}

bool input_line_ends(struct input *in, enum pbft_line_ends *ends)
{
	bool lf = false, crlf = false, cr = false;
	u8 chunk[CHUNK + 2];
	size_t len;

	while ((len = read_chunk(in, chunk, true))) {
		const enum pbft_line_ends e = pbft_text_line_ends(chunk, len);

		lf |= e == PBFT_LINES_MIXED || (e == PBFT_LINES_LF && memchr(chunk, '\n', len));
		crlf |= e == PBFT_LINES_MIXED || e == PBFT_LINES_CRLF;
		cr |= e == PBFT_LINES_CR;
	}
	if (crlf)
		*ends = lf ? PBFT_LINES_MIXED : PBFT_LINES_CRLF;
	else
		*ends = cr && !lf ? PBFT_LINES_CR : PBFT_LINES_LF;
	return input_good(in) && input_rewind(in);
}

static bool unify(struct input *in, u8 *chunk, size_t len, FILE *to, const void *arg)
{
	pbft_text_unify_lines(chunk, &len, *(const enum pbft_line_ends *)arg);
	return copy(in, chunk, len, to, NULL);
}

bool input_unify_lines(struct input *in, enum pbft_line_ends ends)
{
	return rewrite(in, unify, &ends, true);
}
