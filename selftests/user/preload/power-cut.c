// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: a machine that loses its power.
 *
 * With $CUT_AT, the process that was started is killed before the change of a file that has this
 * number. The changes of its children count too, and the child is killed with it. Writes to the
 * file $VOLATILE_FILE stay in memory until it is flushed or read, so that a kill loses them.
 */
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(function)	((typeof(function) *)dlsym(RTLD_NEXT, #function))

struct cached {
	struct cached *next;
	off_t at;
	size_t len;
	char data[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct cached *first, **last = &first;
static long *changes_left;
static pid_t started;

static void __attribute__((constructor)) begin(void)
{
	if (!getenv("CUT_AT"))
		return;
	changes_left = mmap(NULL, sizeof(*changes_left), PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	*changes_left = atol(getenv("CUT_AT"));
	started = getpid();
}

static void change(void)
{
	if (!changes_left || __atomic_sub_fetch(changes_left, 1, __ATOMIC_SEQ_CST))
		return;
	kill(started, SIGKILL);
	raise(SIGKILL);
}

#define CHANGE(function, ...)	(change(), REAL(function)(__VA_ARGS__))

ssize_t write(int fd, const void *data, size_t len)
{
	return CHANGE(write, fd, data, len);
}

ssize_t writev(int fd, const struct iovec *v, int count)
{
	return CHANGE(writev, fd, v, count);
}

int rename(const char *from, const char *to)
{
	return CHANGE(rename, from, to);
}

int renameat(int a, const char *from, int b, const char *to)
{
	return CHANGE(renameat, a, from, b, to);
}

int unlink(const char *path)
{
	return CHANGE(unlink, path);
}

int mkdir(const char *path, mode_t mode)
{
	return CHANGE(mkdir, path, mode);
}

int rmdir(const char *path)
{
	return CHANGE(rmdir, path);
}

static bool is_volatile(int fd)
{
	const char *path = getenv("VOLATILE_FILE");
	struct stat a, b;

	return path && !fstat(fd, &a) && !stat(path, &b) && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

static void write_back(int fd)
{
	if (!is_volatile(fd))
		return;
	pthread_mutex_lock(&lock);
	for (struct cached *c; (c = first); free(c)) {
		if (REAL(pwrite)(fd, c->data, c->len, c->at) != (ssize_t)c->len)
			abort();
		first = c->next;
	}
	last = &first;
	pthread_mutex_unlock(&lock);
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t at)
{
	struct cached *c;

	change();
	if (!is_volatile(fd))
		return REAL(pwrite)(fd, data, len, at);
	c = malloc(sizeof(*c) + len);
	if (!c)
		abort();
	*c = (struct cached){ .at = at, .len = len };
	memcpy(c->data, data, len);
	pthread_mutex_lock(&lock);
	*last = c;
	last = &c->next;
	pthread_mutex_unlock(&lock);
	return len;
}

/* A write with RWF_DSYNC is durable by itself, and leaves the earlier ones in memory. */
ssize_t pwritev2(int fd, const struct iovec *v, int count, off_t at, int flags)
{
	if (!(flags & RWF_DSYNC))
		return pwrite(fd, v->iov_base, v->iov_len, at);
	change();
	if (is_volatile(fd))
		usleep(1000);
	return REAL(pwritev2)(fd, v, count, at, flags);
}

ssize_t pread(int fd, void *data, size_t len, off_t at)
{
	write_back(fd);
	return REAL(pread)(fd, data, len, at);
}

int fdatasync(int fd)
{
	change();
	/* A flush takes time even where the test's files are in memory. */
	if (is_volatile(fd))
		usleep(1000);
	write_back(fd);
	return REAL(fdatasync)(fd);
}

int fsync(int fd)
{
	change();
	write_back(fd);
	return REAL(fsync)(fd);
}
