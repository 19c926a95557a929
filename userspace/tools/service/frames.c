// SPDX-License-Identifier: GPL-2.0
/* Reads and writes the frames exchanged with pbftd. Output is buffered until the next read. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "frames.h"

#define OUT_MAX	(1u << 16)	/* size of the output buffer */

static int from, to;		/* the pipes from and to pbftd */
static uint8_t out[OUT_MAX];
static size_t out_len;

void *need(void *memory)
{
	if (!memory)
		errx(1, "out of memory");
	return memory;
}

void frames_begin(void)
{
	int none[2];

	from = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
	to = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
	if (from < 0 || to < 0 || pipe(none))
		err(1, "cannot take over standard input and output");
	dup2(none[0], STDIN_FILENO);
	dup2(STDERR_FILENO, STDOUT_FILENO);
	close(none[0]);
	close(none[1]);
	setvbuf(stdout, NULL, _IOLBF, 0);
}

static void put_all(const uint8_t *p, size_t len)
{
	while (len) {
		const ssize_t n = write(to, p, len);

		if (n < 0 && errno != EINTR)
			exit(0);	/* pbftd has ended */
		if (n > 0) {
			p += n;
			len -= n;
		}
	}
}

/* Read exactly @len bytes from pbftd. Return false if it has closed the pipe. */
static bool take_all(uint8_t *p, size_t len)
{
	while (len) {
		const ssize_t n = read(from, p, len);

		if (!n || (n < 0 && errno != EINTR))
			return false;
		if (n > 0) {
			p += n;
			len -= n;
		}
	}
	return true;
}

uint8_t *frame_take(uint32_t *len)
{
	uint8_t size[4], *frame;

	put_all(out, out_len);
	out_len = 0;
	if (!take_all(size, sizeof(size)))
		return NULL;
	*len = get_unaligned_le32(size);
	frame = need(malloc(*len + 1ull));
	if (take_all(frame, *len)) {
		frame[*len] = 0;
		return frame;
	}
	free(frame);
	return NULL;
}

uint8_t *frame_answer(uint32_t *len)
{
	uint8_t *frame = frame_take(len);

	if (!frame)
		exit(0);
	if (*len < 2 || frame[0] != 'V')
		errx(1, "pbftd has sent a malformed answer");
	return frame;
}

void frame_add(const void *data, size_t len)
{
	if (len > OUT_MAX - out_len) {
		put_all(out, out_len);
		out_len = 0;
	}
	if (len > OUT_MAX) {
		put_all(data, len);
	} else if (len) {
		memcpy(out + out_len, data, len);
		out_len += len;
	}
}

void frame_number(uint32_t v)
{
	const __le32 le = cpu_to_le32(v);

	frame_add(&le, sizeof(le));
}

void frame_begin(char letter, size_t len)
{
	/*
	 * Refuse an oversized frame here, because pbftd would reject its length and misread the
	 * rest as another frame.
	 */
	if (len >= 1u << 27)
		errx(1, "%zu bytes are too many for a key, a value or a result", len);
	frame_number(1 + len);
	frame_add(&letter, 1);
}

void frame_string(struct pbft_bytes b)
{
	frame_number(b.len);
	frame_add(b.data, b.len);
}
