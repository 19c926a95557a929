/* SPDX-License-Identifier: GPL-2.0 */
/* Declarations shared by the files of the netlink fuzzer. */
#ifndef PBFT_NL_FUZZ_H
#define PBFT_NL_FUZZ_H

#include <linux/genetlink.h>
#include <linux/netlink.h>

#include "core/base/types.h"
#include "nl-spec.h"
#include "../../sim/prng.h"

#define FUZZ_REPLICAS	4	/* the instances f0 to f3, which form one cluster */
#define FUZZ_NODES	(FUZZ_REPLICAS + 1)	/* the replicas and one client */
#define FUZZ_MSG	65536

/* Our model of an instance, used to generate plausible messages for it. */
struct fuzz_instance {
	u32 id;				/* id from the reply to BIND; 0: not bound yet */
	u32 socket;			/* index of the socket that is bound to it */
	u64 applied;			/* sequence number that the next EXECUTED must have */
	/* A batch that the kernel has undone and for which it expects another EXECUTED, or 0. */
	u64 undone;
	/* Sequence numbers for which CHECKPOINTED and STATE_INSTALLED are due; 0: not due. */
	u64 snapshot, fetch;
	u8 digest[PBFT_DIGEST_LEN];	/* digest of the state that is to be fetched */
};

struct fuzz {
	struct prng rng;
	u16 family;
	u32 port;			/* UDP port of the replicas */
	/* Name of a busy instance to target too (--live), or NULL. */
	const char *live;
	u8 private_key[FUZZ_NODES][32], public_key[FUZZ_NODES][32];
	u8 raw_key[32];
	struct fuzz_instance inst[FUZZ_REPLICAS];

	/* The message that is being built. */
	u8 msg[FUZZ_MSG] __attribute__((aligned(8)));
	u32 len;
	u32 seq;
	u8 cmd;
	bool whole;			/* correctly framed, so it must be answered */
};

static inline struct nlmsghdr *fuzz_nlh(struct fuzz *fz)
{
	return (struct nlmsghdr *)fz->msg;
}

static inline u32 pick(struct fuzz *fz, u32 n)
{
	return prng_below(&fz->rng, n);
}

/* nl-fuzz-make.c: generate one valid or invalid message in @fz->msg. */
void fuzz_make(struct fuzz *fz);

/* nl-fuzz-cover.c: statistics of the coverage guidance. */
struct cover_sums {
	u32 branches, kept;
	u32 varied, varied_new;		/* mutations sent, and those that reached new code */
};

/*
 * Enable KCOV; @fd is the open debugfs file kcov. Returns false if that fails, and the other cover
 * functions then do nothing.
 */
bool cover_open(int fd);
/* Call these before and after sending a message. */
void cover_begin(void);
void cover_end(struct fuzz *fz);
/*
 * Put into @fz a mutation of an earlier message that reached new code. Returns false if the caller
 * should generate a new message instead.
 */
bool cover_vary(struct fuzz *fz);
struct cover_sums cover_sums(void);

#endif /* PBFT_NL_FUZZ_H */
