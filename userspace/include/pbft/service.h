/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A service in C is a function that executes operations. It links with no library:
 *
 *	cc -shared -fPIC -o counter.so counter.c
 *	pbftd --service ./counter.so ...
 *
 * All replicas must compute the same result and the same writes, so both may depend only on the
 * operation, its client, pbft_time() and the state. The service must keep nothing in memory
 * between operations. Documentation/develop/services.rst has the rules and the limits.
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
 * A byte string. The strings that pbftd passes to the service are valid until the operation ends,
 * and are not aligned. Each is followed by a zero byte, which @len does not count.
 */
struct pbft_bytes {
	const void *data;
	size_t len;
};

/* The operation that is being executed. */
struct pbft_op {
	const struct pbft_service_calls *calls;
};

/* The type of the variable named pbft_service, which your program defines. */
struct pbft_service {
	/* Set to sizeof(struct pbft_service), because the struct may grow. */
	size_t size;
	/* The service's name: 1 to 15 of a-z, 0-9 and '-', and optionally a version: "ledger@2". */
	const char *name;
	/*
	 * Return 0 on success, or pbft_refuse() to refuse the operation. Any other value
	 * reports a fatal error and stops the replica.
	 */
	int (*execute)(struct pbft_op *op, struct pbft_bytes request);
};

#ifdef __GNUC__
__attribute__((visibility("default")))
#endif
extern const struct pbft_service pbft_service;

/*
 * An optional key prefix. If your program defines it, every registered client may use
 * pbft_kv_follow() to read the records whose keys begin with this prefix, and to wait for new ones.
 */
#ifdef __GNUC__
__attribute__((visibility("default")))
#endif
extern const char pbft_publishes[];

/* The functions of pbftd that the inline wrappers below call. New members are added at the end. */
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

/* Return 1 and the value of @key, or 0 and an empty value if @key does not exist. */
static inline int pbft_get(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes *value)
{
	return op->calls->get(op, key, value);
}

/*
 * Find the first key that begins with @prefix and sorts after *@key; an empty *@key starts the
 * iteration. Return 1 with the key and its value, or 0 if there is no such key.
 */
static inline int pbft_next(struct pbft_op *op, struct pbft_bytes prefix, struct pbft_bytes *key,
			    struct pbft_bytes *value)
{
	return op->calls->next(op, prefix, key, value);
}

/*
 * Store @value under @key. If the key or value is too large, the operation is refused, regardless
 * of what execute() returns. A result that is too large has the same effect.
 */
static inline void pbft_put(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes value)
{
	op->calls->put(op, key, value);
}

/* Delete @key. It is not an error if the key does not exist. */
static inline void pbft_delete(struct pbft_op *op, struct pbft_bytes key)
{
	op->calls->remove(op, key);
}

/* Append @data to the result that the client gets. */
static inline void pbft_reply(struct pbft_op *op, struct pbft_bytes data)
{
	op->calls->reply(op, data);
}

/*
 * Refuse the operation, as in: return pbft_refuse(op, "insufficient funds"). The client
 * receives the message, and the operation's writes are discarded.
 */
static inline int pbft_refuse(struct pbft_op *op, const char *why)
{
	return op->calls->refuse(op, why);
}

/* The timestamp of the operation's batch, in ns since 1970. It is the same on all replicas. */
static inline uint64_t pbft_time(struct pbft_op *op)
{
	return op->calls->time(op);
}

/* The id of the client that sent the operation; 0 for an unregistered (open) client. */
static inline uint32_t pbft_client(struct pbft_op *op)
{
	return op->calls->client(op);
}

/*
 * Return 1 and the 32-byte public key of an open (unregistered) client, or 0 for a registered
 * client.
 */
static inline int pbft_open_key(struct pbft_op *op, struct pbft_bytes *key)
{
	*key = pbft_text("");
	return pbft_client(op) ? 0 : op->calls->open_key(op, key);
}

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_SERVICE_H */
