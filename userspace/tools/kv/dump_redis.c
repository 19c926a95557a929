// SPDX-License-Identifier: GPL-2.0
/*
 * Makes pbft-kv dump report the Redis data that it cannot save. With the service redis, the LIST
 * operation shows a hash or a list as a placeholder string, and shows neither expiry times nor the
 * empty key. LIST cannot be extended, because its results are part of the replicated state, so this
 * file asks for the rest with Redis commands.
 */
#include <endian.h>
#include <stdlib.h>

#include "lib/ops/redis_commands.h"
#include "tool.h"

#define KEYS_AT_ONCE	100	/* keys per operation; each needs two commands */

static u8 op[PBFT_OP_MAX];

static u8 *put_u32(u8 *at, u32 value)
{
	value = htole32(value);
	return mempcpy(at, &value, sizeof(value));
}

static u8 *begin_op(void)
{
	op[0] = PBFT_REDIS_OP;
	op[1] = 0;
	/*
	 * The next field of an operation lists the keys of Redis's WATCH command. Leave it empty.
	 */
	return put_u32(op + 2, 0);
}

static u8 *put_command(u8 *at, const char *name, const void *key, u32 klen)
{
	at = mempcpy(put_u32(put_u32(at, 2), strlen(name)), name, strlen(name));
	return mempcpy(put_u32(at, klen), key, klen);
}

/* The Redis replies in one result that have not been read yet. Each is a single line. */
struct replies {
	void *result;
	/* The unread bytes. There are none if the cluster's service is not redis. */
	const char *at, *end;
};

static bool send_op(struct tool *t, const u8 *end, struct replies *r)
{
	u8 status;
	u32 len;

	*r = (struct replies){ 0 };
	if (call_cluster(t, pbft_client_call_read, op, end - op, &status, &r->result, &len))
		return false;
	if (status == PBFT_DONE && len >= PBFT_REDIS_RESULT_HEAD) {
		r->at = (const char *)r->result + PBFT_REDIS_RESULT_HEAD;
		r->end = (const char *)r->result + len;
	}
	return true;
}

/* Copy the next reply without its CR LF. */
static bool next_reply(struct replies *r, char out[32])
{
	const char *cr = r->at == r->end ? NULL : memmem(r->at, r->end - r->at, "\r\n", 2);

	if (!cr)
		return false;
	snprintf(out, 32, "%.*s", (int)(cr - r->at), r->at);
	r->at = cr + 2;
	return true;
}

bool dump_redis_begin(struct dump_redis *r, struct tool *t, struct dump *dump, const char *prefix)
{
	struct replies replies;
	char reply[32];

	*r = (struct dump_redis){ .tool = t, .dump = dump };
	/*
	 * Do not probe for the Redis service as an unregistered client (--open), which cannot send
	 * Redis commands.
	 */
	if (t->open)
		return true;
	/* Probe with @prefix, because our role may not allow any other key. */
	if (!send_op(t, put_command(begin_op(), "exists", prefix, strlen(prefix)), &replies))
		return false;
	r->active = next_reply(&replies, reply) && reply[0] == ':';
	if (r->active && !*prefix && strcmp(reply, ":0"))
		dump_incomplete(dump, "", 0, DUMP_REDIS_EMPTY);
	free(replies.result);
	return true;
}

static void write_record(struct dump *dump, const struct record *r, const char *type,
			 const char *expiry)
{
	if (!strcmp(type, "+none"))
		return;		/* the key has expired or was deleted since it was listed */
	if (strcmp(type, "+string")) {
		dump_incomplete(dump, r->key, r->klen,
				strcmp(type, "+hash") ? DUMP_REDIS_LIST : DUMP_REDIS_HASH);
		return;
	}
	if (strcmp(expiry, ":-1"))
		dump_incomplete(dump, r->key, r->klen, DUMP_REDIS_EXPIRY);
	dump_record(dump, r->key, r->klen, r->value, r->vlen);
}

/*
 * Query the Redis type and expiry time of @count records in one operation, and dump the records for
 * which a reply came. Return how many were dumped, or 0 after reporting a failure.
 */
static u32 write_some(struct dump_redis *r, const struct record *records, u32 count)
{
	char type[32], expiry[32];
	struct replies replies;
	u8 *end = begin_op();
	u32 i;

	for (i = 0; i < count; i++) {
		end = put_command(end, "type", records[i].key, records[i].klen);
		end = put_command(end, "pexpiretime", records[i].key, records[i].klen);
	}
	if (!send_op(r->tool, end, &replies))
		return 0;
	/* There may be fewer replies than commands, if the operation has reached a limit. */
	for (i = 0; i < count && next_reply(&replies, type) && next_reply(&replies, expiry) &&
		    type[0] == '+' && expiry[0] == ':'; i++)
		write_record(r->dump, &records[i], type, expiry);
	if (!i)
		report_error("the service redis did not return the type and the expiry time of a key");
	free(replies.result);
	return i;
}

bool dump_redis_records(struct dump_redis *r, const struct record *records, u32 count)
{
	for (u32 at = 0, done; at < count; at += done) {
		done = write_some(r, records + at, min_t(u32, count - at, KEYS_AT_ONCE));
		if (!done)
			return false;
	}
	return true;
}
