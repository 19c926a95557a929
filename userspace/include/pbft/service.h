/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A service in C: a function that executes operations. It needs no library:
 *
 *	cc -shared -fPIC -o counter.so counter.c
 *	pbftd --service ./counter.so ...
 *
 * All replicas must come to the same result and writes. So these follow from the operation,
 * its client, pbft_time() and the state, and from nothing else. Memory keeps nothing from one
 * operation to the next. Documentation/develop/services.rst has the rules and the limits.
 */
#ifndef PBFT_PUBLIC_SERVICE_H
#define PBFT_PUBLIC_SERVICE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* <linux/pbft.h> defines this name as an alias of enum pbft_service_kind. */
#undef pbft_service

#ifdef __cplusplus
extern "C" {
#endif

/*
 * What you are given is valid until the operation ends. It has no alignment. A zero byte
 * follows it, which @len does not count.
 */
struct pbft_bytes {
	const void *data;
	size_t len;
};

/* An operation under way. */
struct pbft_op {
	const struct pbft_service_calls *calls;
};

/* The symbol pbft_service, which your program defines. */
struct pbft_service {
	size_t size;		/* sizeof(struct pbft_service), which grows at its end */
	const char *name;	/* 1 to 15 letters a to z, digits and hyphens */
	/*
	 * Return 0 when it is done; pbft_refuse() if it cannot be. Any other value says that
	 * you cannot go on, and stops the replica.
	 */
	int (*execute)(struct pbft_op *op, struct pbft_bytes request);
};

#ifdef __GNUC__
__attribute__((visibility("default")))
#endif
extern const struct pbft_service pbft_service;

/* For the functions below. It grows at its end. */
struct pbft_service_calls {
	size_t size;
	int (*get)(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes *value);
	int (*next)(struct pbft_op *op, struct pbft_bytes prefix, struct pbft_bytes *key,
		    struct pbft_bytes *value);
	void (*put)(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes value);
	void (*remove)(struct pbft_op *op, struct pbft_bytes key);
	void (*reply)(struct pbft_op *op, struct pbft_bytes data);
	int (*refuse)(struct pbft_op *op, const char *why);
	uint64_t (*time)(struct pbft_op *op);
	uint32_t (*client)(struct pbft_op *op);
	int (*open_key)(struct pbft_op *op, struct pbft_bytes *key);
};

static inline struct pbft_bytes pbft_text(const char *text)
{
	struct pbft_bytes b = { text, strlen(text) };

	return b;
}

/* Return 1 with the value of @key, or 0 with no bytes: there is none. */
static inline int pbft_get(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes *value)
{
	return op->calls->get(op, key, value);
}

/*
 * Find the first key that begins with @prefix and comes after *@key. Begin with an empty one.
 * Return 1 with the key and its value, or 0: there is none.
 */
static inline int pbft_next(struct pbft_op *op, struct pbft_bytes prefix, struct pbft_bytes *key,
			    struct pbft_bytes *value)
{
	return op->calls->next(op, prefix, key, value);
}

/* What is too large for these has the operation refused, whatever execute() returns. */
static inline void pbft_put(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes value)
{
	op->calls->put(op, key, value);
}

/* It need not be there. */
static inline void pbft_delete(struct pbft_op *op, struct pbft_bytes key)
{
	op->calls->remove(op, key);
}

/* Append to the result, which the client gets. */
static inline void pbft_reply(struct pbft_op *op, struct pbft_bytes data)
{
	op->calls->reply(op, data);
}

/*
 * return pbft_refuse(op, "there is not enough"): the client gets this sentence, and nothing
 * that the operation has written stays.
 */
static inline int pbft_refuse(struct pbft_op *op, const char *why)
{
	return op->calls->refuse(op, why);
}

/* In ns since 1970: the same on all replicas, and for all operations of a batch. */
static inline uint64_t pbft_time(struct pbft_op *op)
{
	return op->calls->time(op);
}

/* Who has sent the operation. 0: an open client, which may be anybody. */
static inline uint32_t pbft_client(struct pbft_op *op)
{
	return op->calls->client(op);
}

/* Return 1 with the 32 bytes of an open client's public key, or 0 with none: it is registered. */
static inline int pbft_open_key(struct pbft_op *op, struct pbft_bytes *key)
{
	*key = pbft_text("");
	/* a release without this call has no client 0 */
	return pbft_client(op) ? 0 : op->calls->open_key(op, key);
}

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_SERVICE_H */
