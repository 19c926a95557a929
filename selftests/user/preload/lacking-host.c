// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: a machine that lacks what the test machine has. libcrypto does not find the
 * algorithm $LACKS_ALGORITHM. Socket buffers are capped at $SOCKET_BUFFER_MAX bytes, as by
 * net.core.rmem_max and wmem_max, which a network namespace cannot set. Each fdatasync() takes
 * 40 ms longer if $SLOW_DISK is set, and hangs while the file of that name exists. $SLOW_FILE
 * limits that to one file. From the call with the number $FLUSH_FAILS on, it fails. With $NO_USERS,
 * looking up a user aborts, as glibc does if it runs out of memory there. While a file
 * named quota.NAME is in the directory $QUOTA, writes to NAME fail with EDQUOT. Punching a hole
 * removes those files.
 * While the file $BROKEN_DISK exists, fdatasync() of $SLOW_FILE fails.
 * A write with RWF_DSYNC counts as a call of fdatasync().
 * While the file $NO_TEXT exists, the last allocation of a memory stream fails.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <openssl/evp.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(function)	((typeof(function) *)dlsym(RTLD_NEXT, #function))

/* Replace the hidden algorithm's name by an unknown one, so that libcrypto itself fails. */
static const char *visible(const char *name)
{
	return strcasecmp(name, getenv("LACKS_ALGORITHM") ?: "") ? name : "absent";
}

EVP_MAC *EVP_MAC_fetch(OSSL_LIB_CTX *ctx, const char *name, const char *properties)
{
	return REAL(EVP_MAC_fetch)(ctx, visible(name), properties);
}

EVP_CIPHER *EVP_CIPHER_fetch(OSSL_LIB_CTX *ctx, const char *name, const char *properties)
{
	return REAL(EVP_CIPHER_fetch)(ctx, visible(name), properties);
}

EVP_PKEY *EVP_PKEY_new_raw_private_key(int type, ENGINE *e, const unsigned char *key, size_t len)
{
	return EVP_PKEY_new_raw_private_key_ex(NULL, visible(OBJ_nid2sn(type)), NULL, key, len);
}

EVP_PKEY *EVP_PKEY_new_raw_public_key(int type, ENGINE *e, const unsigned char *key, size_t len)
{
	return EVP_PKEY_new_raw_public_key_ex(NULL, visible(OBJ_nid2sn(type)), NULL, key, len);
}

int setsockopt(int fd, int level, int option, const void *value, socklen_t len)
{
	const char *limit = level == SOL_SOCKET ? getenv("SOCKET_BUFFER_MAX") : NULL;
	const int max = limit ? atoi(limit) : 0;

	if (limit && (option == SO_RCVBUFFORCE || option == SO_SNDBUFFORCE)) {
		errno = EPERM;
		return -1;
	}
	if (limit && (option == SO_RCVBUF || option == SO_SNDBUF) && *(const int *)value > max)
		value = &max;
	return REAL(setsockopt)(fd, level, option, value, len);
}

struct passwd *getpwnam(const char *name)
{
	if (getenv("NO_USERS"))
		abort();
	return REAL(getpwnam)(name);
}

static int is_slow(int fd)
{
	const char *only = getenv("SLOW_FILE");
	struct stat a, b;

	return !only || (!fstat(fd, &a) && !stat(only, &b) && a.st_ino == b.st_ino);
}

static bool flush_fails(int fd)
{
	const char *hangs = getenv("SLOW_DISK"), *fails = getenv("FLUSH_FAILS");
	const char *broken = getenv("BROKEN_DISK");
	static int calls;

	while (hangs && is_slow(fd) && !usleep(40000) && !access(hangs, F_OK))
		;
	if ((fails && __atomic_add_fetch(&calls, 1, __ATOMIC_RELAXED) >= atoi(fails)) ||
	    (broken && is_slow(fd) && !access(broken, F_OK))) {
		errno = EIO;
		return true;
	}
	return false;
}

int fdatasync(int fd)
{
	return flush_fails(fd) ? -1 : REAL(fdatasync)(fd);
}

static int exceeds_quota(int fd)
{
	char path[PATH_MAX], name[PATH_MAX] = "";

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (!getenv("QUOTA") || readlink(path, name, sizeof(name) - 1) < 0 || name[0] != '/')
		return 0;
	snprintf(path, sizeof(path), "%s/quota.%s", getenv("QUOTA"), strrchr(name, '/') + 1);
	if (access(path, F_OK))
		return 0;
	errno = EDQUOT;
	return 1;
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t at)
{
	return exceeds_quota(fd) ? -1 : REAL(pwrite)(fd, data, len, at);
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
	return exceeds_quota(fd) ? -1 : REAL(writev)(fd, parts, count);
}

ssize_t pwritev2(int fd, const struct iovec *parts, int count, off_t at, int flags)
{
	if (exceeds_quota(fd) || (flags & RWF_DSYNC && flush_fails(fd)))
		return -1;
	return REAL(pwritev2)(fd, parts, count, at, flags);
}

int fallocate(int fd, int mode, off_t at, off_t len)
{
	char pattern[PATH_MAX];
	glob_t found;

	snprintf(pattern, sizeof(pattern), "%s/quota.*", getenv("QUOTA") ?: "");
	if (getenv("QUOTA") && mode & FALLOC_FL_PUNCH_HOLE && !glob(pattern, 0, NULL, &found)) {
		for (size_t i = 0; i < found.gl_pathc; i++)
			unlink(found.gl_pathv[i]);
		globfree(&found);
	}
	return REAL(fallocate)(fd, mode, at, len);
}

static __thread FILE *memory_stream;
static __thread char **memory_text;

FILE *open_memstream(char **text, size_t *len)
{
	memory_text = text;
	memory_stream = REAL(open_memstream)(text, len);
	return memory_stream;
}

int fclose(FILE *f)
{
	const bool fails = f == memory_stream && getenv("NO_TEXT") && !access(getenv("NO_TEXT"), F_OK);
	int ret;

	if (f == memory_stream)
		memory_stream = NULL;
	ret = REAL(fclose)(f);
	if (fails) {
		free(*memory_text);
		*memory_text = NULL;
	}
	return ret;
}
