// SPDX-License-Identifier: GPL-2.0
/*
 * Keys as text: canonical base64, and the file that holds a private key.
 *
 * A key has one spelling only, so that equal keys are equal text. Encoding and
 * decoding do not branch on, or index by, the bytes of the key.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "crypto.h"
#include "key_file.h"
#include "lib/util/escape.h"
#include "lib/util/text.h"

#define KEY_FILE_MAX	4096	/* bytes; enough for a key and comments */

/* The checks of a private key file. */
#define NOT_PUBLIC	1	/* others have no access, and its group can at most read it */
#define NOT_SHARED	2	/* its group cannot read it */
#define MARKED		4	/* it has PBFT_PRIVATE_MARK */

/* Without branching, return all ones if lo <= v <= hi, else 0. The values must be below 2^15. */
static int in_range(int v, int lo, int hi)
{
	return ((lo - 1 - v) & (v - hi - 1)) >> 31;
}

static char sextet_char(int v)
{
	int c = 'A' + v;

	c += in_range(v, 26, 51) & ('a' - 'A' - 26);
	c += in_range(v, 52, 61) & ('0' - 'A' - 52);
	c += in_range(v, 62, 62) & ('+' - 'A' - 62);
	c += in_range(v, 63, 63) & ('/' - 'A' - 63);
	return c;
}

/* Return the value of a base64 character, or -1 if @c is not one. */
static int char_sextet(unsigned char c)
{
	int v = -1;

	v += in_range(c, 'A', 'Z') & (c - 'A' + 1);
	v += in_range(c, 'a', 'z') & (c - 'a' + 26 + 1);
	v += in_range(c, '0', '9') & (c - '0' + 52 + 1);
	v += in_range(c, '+', '+') & (62 + 1);
	v += in_range(c, '/', '/') & (63 + 1);
	return v;
}

void pbft_key_to_text(char text[PBFT_KEY_TEXT_LEN + 1], const u8 key[32])
{
	int i, j;

	if (!text || !key)
		return;
	for (i = 0; i < 33; i += 3) {
		u32 v = (u32)key[i] << 16 | (u32)key[i + 1] << 8 |
			(i + 2 < 32 ? key[i + 2] : 0);

		for (j = 0; j < 4; j++)
			*text++ = sextet_char(v >> (18 - 6 * j) & 63);
	}
	text[-1] = '=';
	*text = '\0';
}

char *pbft_key_file_text(char text[PBFT_KEY_FILE_LEN + 1], const u8 private_key[32])
{
	pbft_key_to_text(text, private_key);
	strcpy(text + PBFT_KEY_TEXT_LEN, PBFT_PRIVATE_MARK "\n");
	return text;
}

bool pbft_key_from_text(u8 key[32], const char *text)
{
	u32 v = 0;
	int i, s, bad = 0, out = 0;

	if (!key || !text)
		return false;
	if (strnlen(text, PBFT_KEY_TEXT_LEN) != PBFT_KEY_TEXT_LEN ||
	    text[PBFT_KEY_TEXT_LEN - 1] != '=' ||
	    (text[PBFT_KEY_TEXT_LEN] && strcmp(text + PBFT_KEY_TEXT_LEN, PBFT_PUBLIC_MARK)))
		return false;
	for (i = 0; i < PBFT_KEY_TEXT_LEN; i++) {
		s = i < PBFT_KEY_TEXT_LEN - 1 ? char_sextet(text[i]) : 0;
		bad |= s;
		v = v << 6 | (s & 63);
		if (i % 4 != 3)
			continue;
		key[out++] = v >> 16;
		key[out++] = v >> 8;
		if (out < 32)
			key[out++] = v;
		else
			bad |= -(int)(v & 0xff);	/* the bits after the key must be 0 */
		v = 0;
	}
	if (bad >= 0)
		return true;
	explicit_bzero(key, 32);
	return false;
}

/* Cut comment and surrounding blanks off a line, in place. */
static char *strip(char *line)
{
	size_t len = strcspn(line, "#");

	while (len && strchr(" \t", line[len - 1]))
		len--;
	line[len] = '\0';
	return line + strspn(line, " \t");
}

/*
 * Parse the text of a key file, in which the key must be the only line besides comments and blank
 * lines. Return NULL, or an error message.
 */
static const char *parse_file(char *text, u32 checks, u8 key[32])
{
	const bool marked = strstr(text, "=" PBFT_PRIVATE_MARK);
	char *line, *rest = text;
	bool found = false;

	if (strstr(text, "=" PBFT_PUBLIC_MARK))
		return "holds a public key, which pbftctl pubkey has written; where a public key will do, give its text, as in $(cat FILE)";
	while ((line = strsep(&rest, "\n"))) {
		line = strip(line);
		if (!*line)
			continue;
		if (pbft_text_non_ascii(line, strlen(line)))
			return "has a character that is not ASCII, such as a no-break space";
		if (found)
			return "has more than one line";
		if (!pbft_key_from_text(key, line))
			return "does not hold the base64 of 32 bytes";
		found = true;
	}
	if (found && !marked && checks & MARKED)
		return "does not say that its key is private, and a public key looks the same: for a private key give $(pbftctl pubkey --sign FILE), and for a public one $(cat FILE)";
	return found ? NULL : "holds no key";
}

static ssize_t read_all(int fd, u8 *buf, size_t cap)
{
	size_t len = 0;

	while (len < cap) {
		ssize_t n = read(fd, buf + len, cap - len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (!n)
			break;
		len += n;
	}
	return len;
}

/*
 * Decode @key from the contents of a key file, and erase and free @text, which must come from
 * malloc(). Return NULL, or an error message.
 */
static const char *decode(u8 *text, size_t len, u32 checks, u8 key[32])
{
	const char *wrong = pbft_text_plain((char *)text, len) ?:
			    parse_file((char *)text, checks, key);

	explicit_bzero(text, len);
	free(text);
	return wrong;
}

/* Kubernetes mounts secrets on a read-only tmpfs that only the pod sees, by default with mode 644. */
static bool is_mounted_secret(int fd)
{
	struct statfs fs;

	return !fstatfs(fd, &fs) && fs.f_type == TMPFS_MAGIC && fs.f_flags & ST_RDONLY;
}

static bool is_exposed(int fd, mode_t mode, u32 checks)
{
	return S_ISREG(mode) && ((checks & NOT_SHARED && mode & 0040) ||
				 (checks & NOT_PUBLIC && mode & 0037 && !is_mounted_secret(fd)));
}

static int refuse_mode(const char *path, mode_t mode, char *errbuf, size_t errlen)
{
	snprintf(errbuf, errlen, "%s: others may read this private key (mode %03o): chmod 600 it%s", path,
		 mode & 0777, (mode & 0777) != 0660 ? "" :
		 "; if the fsGroup of a volume sets that mode, start by pbftctl join --run");
	return -EACCES;
}

static int load_fd(int fd, const char *path, u32 checks, u8 key[32],
		   char *errbuf, size_t errlen)
{
	const char *wrong;
	struct stat st;
	ssize_t len;
	u8 *text;

	if (fd < 0 || fstat(fd, &st))
		return -errno;
	text = calloc(1, KEY_FILE_MAX + 1);
	if (!text)
		return -ENOMEM;
	len = read_all(fd, text, KEY_FILE_MAX + 1);
	if (len < 0 || len > KEY_FILE_MAX) {
		explicit_bzero(text, KEY_FILE_MAX + 1);
		free(text);
		if (len < 0)
			return len;
		wrong = "is too long for a private key file";
	} else {
		wrong = decode(text, len, checks, key);
	}
	if (!wrong && !is_exposed(fd, st.st_mode, checks))
		return 0;
	explicit_bzero(key, 32);
	/* The contents come first, because the advice on the mode is wrong for other files. */
	if (!wrong)
		return refuse_mode(path, st.st_mode, errbuf, errlen);
	snprintf(errbuf, errlen, "%s: the private key file %s", path, wrong);
	return -EINVAL;
}

/* Read a private key from @fd. If @fd is negative, report the reason that errno holds. */
static int load(int fd, const char *name, u32 checks, u8 private_key[32],
		char *errbuf, size_t errlen)
{
	u8 public_key[32];
	char ignored[1];
	int ret;

	if (!name || !private_key)
		return -EINVAL;
	if (!errbuf || !errlen) {
		errbuf = ignored;
		errlen = sizeof(ignored);
	}
	*errbuf = '\0';
	ret = load_fd(fd, name, checks, private_key, errbuf, errlen);
	/*
	 * Check now that libcrypto supports X25519, because a later failure would be misreported as
	 * an invalid key or a lack of memory.
	 */
	if (!ret && pbft_pubkey(public_key, private_key) == -ENOPKG) {
		explicit_bzero(private_key, 32);
		snprintf(errbuf, errlen, "%s cannot be used: %s", name, pbft_crypto_missing_text());
		return -ENOPKG;
	}
	if (ret && !*errbuf)
		snprintf(errbuf, errlen, "%s: cannot read the private key: %s",
			 name, strerror(-ret));
	if (ret == -ENOENT && pbft_hide_keys(errbuf))
		snprintf(errbuf, errlen, "a key was given in place of the name of a private key file");
	return ret;
}

int pbft_key_read(int fd, const char *name, bool lax, u8 private_key[32],
		  char *errbuf, size_t errlen)
{
	if (fd < 0)
		errno = EBADF;
	return load(fd, name, lax ? 0 : NOT_PUBLIC, private_key, errbuf, errlen);
}

static int load_path(const char *path, u32 checks, u8 private_key[32], char *errbuf, size_t errlen)
{
	int fd, ret;

	if (!path)
		return -EINVAL;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	ret = load(fd, path, checks, private_key, errbuf, errlen);
	if (fd >= 0)
		close(fd);
	return ret;
}

int pbft_key_load(const char *path, bool lax, u8 private_key[32], char *errbuf, size_t errlen)
{
	return load_path(path, lax ? 0 : NOT_PUBLIC, private_key, errbuf, errlen);
}

int pbft_key_load_unshared(const char *path, bool lax, u8 private_key[32], char *errbuf,
			   size_t errlen)
{
	return load_path(path, lax ? 0 : NOT_PUBLIC | NOT_SHARED, private_key, errbuf, errlen);
}

int pbft_key_load_marked(const char *path, bool lax, u8 private_key[32], char *errbuf,
			 size_t errlen)
{
	return load_path(path, MARKED | (lax ? 0 : NOT_PUBLIC | NOT_SHARED), private_key, errbuf,
			 errlen);
}
