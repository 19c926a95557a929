// SPDX-License-Identifier: GPL-2.0
/*
 * Preload this to count the bytes that a process has allocated and not yet freed. Unlike the
 * resident size, that figure does not depend on fragmentation, or on when the allocator returns
 * memory. The file $HEAP_FILE holds it, and its lowest value since soak.py last reset that.
 */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *old, size_t size);
void *__libc_memalign(size_t alignment, size_t size);
void __libc_free(void *block);

struct heap {
	int64_t used, lowest;
};

static struct heap unshared, *heap = &unshared;

/* A race between two threads can only lose a minimum, which the next one replaces. */
static void add(int64_t bytes)
{
	const int64_t used = __atomic_add_fetch(&heap->used, bytes, __ATOMIC_RELAXED);

	if (used < __atomic_load_n(&heap->lowest, __ATOMIC_RELAXED))
		__atomic_store_n(&heap->lowest, used, __ATOMIC_RELAXED);
}

static void *counted(void *block)
{
	add(malloc_usable_size(block));
	return block;
}

void *malloc(size_t size)
{
	return counted(__libc_malloc(size));
}

void *calloc(size_t count, size_t size)
{
	return counted(__libc_calloc(count, size));
}

void *memalign(size_t alignment, size_t size)
{
	return counted(__libc_memalign(alignment, size));
}

void *aligned_alloc(size_t alignment, size_t size)
{
	return memalign(alignment, size);
}

int posix_memalign(void **block, size_t alignment, size_t size)
{
	*block = memalign(alignment, size);
	return *block ? 0 : errno;
}

void *realloc(void *old, size_t size)
{
	const int64_t before = malloc_usable_size(old);
	void *block = __libc_realloc(old, size);

	if (block || !size)
		add((int64_t)malloc_usable_size(block) - before);
	return block;
}

void free(void *block)
{
	add(-(int64_t)malloc_usable_size(block));
	__libc_free(block);
}

static void leave_file_to_parent(void)
{
	heap = &unshared;
}

static void __attribute__((constructor)) share(void)
{
	const char *path = getenv("HEAP_FILE");
	struct heap *shared = MAP_FAILED;
	int fd;

	if (!path)
		return;
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0 && !ftruncate(fd, sizeof(*shared)))
		shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (shared == MAP_FAILED) {
		perror(path);
		exit(1);
	}
	close(fd);
	*shared = (struct heap){ unshared.used, INT64_MAX };
	heap = shared;
	unsetenv("HEAP_FILE");
	pthread_atfork(NULL, NULL, leave_file_to_parent);
}
