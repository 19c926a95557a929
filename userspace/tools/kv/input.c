// SPDX-License-Identifier: GPL-2.0
/*
 * Makes input files rereadable, because pbft-kv load checks its whole input before it sends the
 * first record. A pipe is copied to a temporary file as far as it is read.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/kernel.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "input.h"
#include "lib/cli/cli.h"

#define CHUNK	65536
/* The most that a pipe may deliver without a record. The longest line of JSON has 9 MiB. */
#define CREDIT_MAX	(16 << 20)
/* JSON may need six characters for a byte of a record, and some more around them. */
#define CREDIT_PER_BYTE	8

struct spool {
	FILE *pipe;
	int copy;
	off_t at, len;		/* the position in the copy, and its length */
	size_t credit;		/* how much more may be copied */
	bool ended;
	enum { SPOOL_GOOD, SPOOL_NO_COPY, SPOOL_NO_RECORD } failure;
	int err;		/* the errno of SPOOL_NO_COPY */
};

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

/* ---- pipes ---------------------------------------------------------- */

static ssize_t copy_failed(struct spool *s)
{
	s->failure = SPOOL_NO_COPY;
	s->err = errno;
	return -1;
}

static ssize_t copy_more(struct spool *s, char *out, size_t size)
{
	ssize_t len, n;

	if (!s->credit) {
		s->failure = SPOOL_NO_RECORD;
		return -1;
	}
	len = TEMP_FAILURE_RETRY(read(fileno(s->pipe), out, min(size, s->credit)));
	s->ended = !len;
	for (ssize_t done = 0; done < len; done += n) {
		n = write(s->copy, out + done, len - done);
		if (n < 0)
			return copy_failed(s);
		s->len += n;
		s->credit -= n;
	}
	return len;
}

static ssize_t spool_read(void *cookie, char *out, size_t size)
{
	struct spool *s = cookie;
	ssize_t len;

	if (s->failure)
		return -1;
	if (s->at < s->len || s->ended) {
		len = pread(s->copy, out, size, s->at);
		if (len < 0)
			return copy_failed(s);
	} else {
		len = copy_more(s, out, size);
	}
	s->at += max_t(ssize_t, len, 0);
	return len;
}

static int spool_seek(void *cookie, off64_t *offset, int whence)
{
	struct spool *s = cookie;

	if (whence == SEEK_CUR)
		*offset += s->at;
	s->at = *offset;
	return 0;
}

static int spool_close(void *cookie)
{
	struct spool *s = cookie;

	if (s->pipe != stdin)
		fclose(s->pipe);
	close(s->copy);
	free(s);
	return 0;
}

void input_earn(struct input *in, size_t size)
{
	struct spool *s = in->spool;

	if (s)
		s->credit = min_t(size_t, s->credit + CREDIT_PER_BYTE * size, CREDIT_MAX);
}

/* ---- opening and reading -------------------------------------------- */

static bool failed(const struct input *in)
{
	const struct spool *s = in->spool;

	if (s && s->failure == SPOOL_NO_COPY) {
		errno = s->err;
		report_temporary_file();
	} else if (s && s->failure == SPOOL_NO_RECORD) {
		report_error("%s has %d MiB that are no records: a line is too long, or too many are empty",
			     in->path, CREDIT_MAX >> 20);
	} else {
		report_error("%s: %s", in->path, strerror(errno));
	}
	return false;
}

static bool spool(struct input *in)
{
	const cookie_io_functions_t calls = {
		.read = spool_read, .seek = spool_seek, .close = spool_close,
	};
	const int copy = temporary_file();
	struct spool *s = copy < 0 ? NULL : malloc(sizeof(*s));
	FILE *file = s ? fopencookie(s, "r", calls) : NULL;

	if (!file) {
		if (copy >= 0) {
			failed(in);
			close(copy);
		}
		free(s);
		return false;
	}
	*s = (struct spool){ .pipe = in->file, .copy = copy, .credit = CREDIT_MAX };
	in->spool = s;
	in->file = file;
	return true;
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
	in->spool = NULL;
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
	if (!*terminated && ferror(f))
		return 0;
	if (c == '\n' && in->ends == (last == '\r' ? LINES_LF : LINES_CRLF))
		in->ends = LINES_MIXED;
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
	for (; !(in->spool && lf) && (c = getc_unlocked(in->file)) != EOF; last = c) {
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
