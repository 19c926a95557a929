/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The operations of the key-value service, which a client passes to pbft_client_submit() or a
 * similar function, and their results. See pbft_kv(3).
 *
 * In both, a string is encoded as an le32 length followed by that many bytes.
 * Operation: u8 opcode, then fields.
 *	PUT	key value
 *	GET	key
 *	DELETE	key
 *	CAS	key, u8 have_old, [old,] value	(without old, the key must not exist)
 *	LIST	prefix, from, le32 limit	(keys > from, in order)
 *	ECHO	le32 reply_len, payload		(no state; for benchmarks)
 * Result: u8 code, then
 *	GET done: value.  CAS refused: u8 have, [current value].
 *	LIST done: u8 more, then key value key value ...
 *	ECHO done: reply_len zero bytes.
 * key, old, value, prefix, from and payload are strings. A malformed operation has the
 * result INVALID and changes nothing. If the store has no space for the value of a PUT or
 * CAS, the result is INVALID too, followed by the byte FULL.
 */
#ifndef PBFT_PUBLIC_KV_H
#define PBFT_PUBLIC_KV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_KV_KEY_MAX		256	/* a key has 1 to this many bytes */
#define PBFT_KV_VALUE_MAX	(59 * 1024)
/* Limit on ECHO's payload and on its reply_len. */
#define PBFT_KV_ECHO_MAX	(60 * 1024 - 16)

enum pbft_kv_op {
	PBFT_KV_PUT = 1,
	PBFT_KV_GET,
	PBFT_KV_DELETE,
	PBFT_KV_CAS,
	PBFT_KV_LIST,
	PBFT_KV_ECHO,
};

enum pbft_kv_code {
	PBFT_KV_OK = 0,
	PBFT_KV_NOT_FOUND = 1,
	PBFT_KV_CONFLICT = 2,	/* CAS: the current value differs */
	/*
	 * The operation was rejected. Unless it was malformed, the reason follows as an enum
	 * pbft_kv_why.
	 */
	PBFT_KV_INVALID = 3,
};

enum pbft_kv_why {
	PBFT_KV_FULL = 1,	/* the store has no space for the value */
	PBFT_KV_TYPE = 2,	/* the key holds a hash or list that a Redis client wrote */
	PBFT_KV_LONG = 3,	/* the key exceeds this service's limit */
	PBFT_KV_LARGE = 4,	/* the result exceeds the limit for unregistered clients */
	PBFT_KV_MVCC = 5,	/* key or value too large for this API: use <pbft/mvcc.h> */
	PBFT_KV_DENIED = 6,	/* the client's role forbids it; PBFT_DENIED_TEXT follows */
};

/*
 * The encoders return the number of bytes written to @out, whose size is @cap. They return
 * -EINVAL if a field is out of range (an empty or long key, a long value), and -EMSGSIZE if
 * @out is too small. PBFT_OP_MAX bytes always suffice, except for a CAS whose old and new
 * values together exceed that.
 */
int pbft_kv_put(void *out, size_t cap, const void *key, uint32_t klen,
		const void *value, uint32_t vlen);
int pbft_kv_get(void *out, size_t cap, const void *key, uint32_t klen);
int pbft_kv_delete(void *out, size_t cap, const void *key, uint32_t klen);
int pbft_kv_cas(void *out, size_t cap, const void *key, uint32_t klen,
		const void *old, uint32_t olen, bool have_old,
		const void *value, uint32_t vlen);
int pbft_kv_list(void *out, size_t cap, const void *prefix, uint32_t plen,
		 const void *from, uint32_t flen, uint32_t limit);
int pbft_kv_echo(void *out, size_t cap, uint32_t payload_len, uint32_t reply_len);

/*
 * Encode an operation that waits for published records whose names sort after @from, and returns
 * them in the format of a LIST result. Submit it with pbft_client_long_poll(). A custom service
 * publishes the records under one key prefix (pbft_publishes in pbft/service.h). A service that
 * publishes nothing receives this as an ordinary operation.
 */
int pbft_kv_follow(void *out, size_t cap, const void *from, uint32_t flen);

/* The result with which replicas refuse every operation of a revoked client, in any service. */
#define PBFT_REVOKED_TEXT	"this client was revoked"

static inline bool pbft_is_revoked_text(const void *result, size_t len)
{
	return len == strlen(PBFT_REVOKED_TEXT) && !memcmp(result, PBFT_REVOKED_TEXT, len);
}

/*
 * The refusal of an operation that was sent together with others, which have used up their budget.
 * It has changed nothing, and may be submitted again. The prefix makes it an error for Redis too.
 */
#define PBFT_BUSY_TEXT	"ERR too much work at once: this was not executed, try again"

static inline bool pbft_is_busy_text(const void *result, size_t len)
{
	return len == strlen(PBFT_BUSY_TEXT) && !memcmp(result, PBFT_BUSY_TEXT, len);
}

/*
 * The beginning of the result with which replicas refuse an operation that the client's role does
 * not allow. The rest names the role and the missing permission. For a key-value operation, the
 * bytes PBFT_KV_INVALID and PBFT_KV_DENIED come first.
 */
#define PBFT_DENIED_TEXT	"permission denied: "

static inline bool pbft_is_denied_text(const void *result, size_t len)
{
	return len > strlen(PBFT_DENIED_TEXT) &&
	       !memcmp(result, PBFT_DENIED_TEXT, strlen(PBFT_DENIED_TEXT));
}

/* What replicas store in place of a result that they have dropped. libpbft reports -ENODATA. */
#define PBFT_DROPPED_TEXT	"ERR this was executed, but its result is no longer stored"

/*
 * Return the reason for a refusal, such as a result with the code PBFT_KV_INVALID, as an error
 * message. The message is a constant, except for PBFT_DENIED_TEXT, where it is valid until this
 * thread's next call.
 */
const char *pbft_kv_refusal(const void *result, uint32_t len);

/* A cursor that decodes a result field by field. It returns pointers into the result. */
struct pbft_kv_reader {
	const uint8_t *p, *end;
};

static inline void pbft_kv_read_init(struct pbft_kv_reader *r, const void *data, uint32_t len)
{
	r->p = (const uint8_t *)data;
	r->end = len ? r->p + len : r->p;	/* avoid arithmetic on NULL */
}

/* Return 0, or -EBADMSG if the result ends before the field does. */
int pbft_kv_read_u8(struct pbft_kv_reader *r, uint8_t *v);
int pbft_kv_read_u32(struct pbft_kv_reader *r, uint32_t *v);
int pbft_kv_read_string(struct pbft_kv_reader *r, const uint8_t **s, uint32_t *len);

static inline bool pbft_kv_read_end(const struct pbft_kv_reader *r)
{
	return r->p == r->end;
}

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_KV_H */
