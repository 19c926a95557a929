/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Shared by the fuzz targets: input consumption, failure reporting, a fast hash, and a function
 * that reads every byte of a validated message.
 *
 * A target is one function that is called with arbitrary bytes. It must be deterministic, and
 * must not leak anything.
 */
#ifndef PBFT_FUZZ_H
#define PBFT_FUZZ_H

#include "core/core.h"

int LLVMFuzzerTestOneInput(const u8 *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv);	/* optional */

/* Print the failure and abort, so that the fuzzer saves the input. */
__attribute__((noreturn, format(printf, 3, 4)))
void fuzz_fail(const char *file, int line, const char *fmt, ...);

#define fuzz_check(cond, ...)						\
	do {								\
		if (!(cond))						\
			fuzz_fail(__FILE__, __LINE__, __VA_ARGS__);	\
	} while (0)

/* The input of a run. It is consumed from the front, and yields zeros once it is exhausted. */
struct fuzz_in {
	const u8 *p;
	size_t left;
};

u8 fuzz_u8(struct fuzz_in *in);
u16 fuzz_u16(struct fuzz_in *in);
u64 fuzz_u64(struct fuzz_in *in);
/* Copy up to @max bytes of input to @out. Return: the number of bytes copied. */
size_t fuzz_bytes(struct fuzz_in *in, void *out, size_t max);

/* Consume one input byte, and return a number from 0 to @n - 1. */
static inline u32 fuzz_below(struct fuzz_in *in, u32 n)
{
	return fuzz_u8(in) % n;
}

/* Heap bytes in use, as the address sanitizer counts them. */
size_t fuzz_heap(void);

/*
 * Run the input through @once, which returns the heap's growth, and fail if it leaks. The fuzzer's
 * own threads also allocate occasionally, so only growth that repeats counts as a leak.
 */
void fuzz_leaks(long (*once)(const u8 *data, size_t size), const u8 *data, size_t size);

/* Return a 64-bit hash of @data, for comparing two runs. */
u64 fuzz_hash(u64 seed, const void *data, size_t len);

/*
 * Read every byte that the core and its hosts may access in a message for which
 * pbft_wire_check() returned PBFT_OK, using their accessors. @len includes the authentication.
 * Return: a checksum of the bytes read.
 */
u64 fuzz_touch(const struct pbft_wire_id *id, const void *data, u32 len,
	       const struct pbft_head *head);

/* Abort unless the VIEW-CHANGE's C, P and Q lie within the message. */
u64 fuzz_touch_vc(const struct pbft_view_change *vc, u32 len);

#endif /* PBFT_FUZZ_H */
