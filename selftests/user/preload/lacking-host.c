// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: a machine that lacks what the test machine has. libcrypto does not find the
 * algorithm $LACKS_ALGORITHM. Socket buffers are capped at $SOCKET_BUFFER_MAX bytes, as by
 * net.core.rmem_max and wmem_max, which a network namespace cannot set. Each fdatasync() takes
 * 40 ms longer if $SLOW_DISK is set, and hangs while the file of that name exists. $SLOW_FILE
 * limits that to one file. From the call with the number $FLUSH_FAILS on, it fails. With $NO_USERS,
 * looking up a user aborts, as glibc does if it runs out of memory there.
 */
#include <dlfcn.h>
#include <errno.h>
#include <openssl/evp.h>
#include <pwd.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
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

int fdatasync(int fd)
{
	const char *hangs = getenv("SLOW_DISK"), *fails = getenv("FLUSH_FAILS");
	static int calls;

	while (hangs && is_slow(fd) && !usleep(40000) && !access(hangs, F_OK))
		;
	if (fails && __atomic_add_fetch(&calls, 1, __ATOMIC_RELAXED) >= atoi(fails)) {
		errno = EIO;
		return -1;
	}
	return REAL(fdatasync)(fd);
}
