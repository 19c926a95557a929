// SPDX-License-Identifier: GPL-2.0
/*
 * Generates the clients' operations, checks their results, and writes a history for a
 * linearizability checker.
 *
 * Every value that is written is unique, because it contains the client, the run and a number. A
 * GET in the history thus identifies the PUT whose value it read.
 */
#include <errno.h>

#include "bench.h"

#define TAG_MAX	64

static u64 random_next(struct bench_client *c)
{
	u64 z = c->rng += 0x9e3779b97f4a7c15ull;	/* splitmix64 */

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ z >> 27) * 0x94d049bb133111ebull;
	return z ^ z >> 31;
}

static int key_text(u32 key, char text[TAG_MAX])
{
	return snprintf(text, TAG_MAX, "bench-%u", key);
}

static int tag_text(const struct bench_op *op, char text[TAG_MAX])
{
	return snprintf(text, TAG_MAX, "%u.%llx.%llu", op->client->id,
			(unsigned long long)op->client->bench->run,
			(unsigned long long)op->number);
}

static int encode_put(struct bench *b, struct bench_op *op, void *out, size_t cap)
{
	static u8 value[PBFT_KV_VALUE_MAX + TAG_MAX];
	char key[TAG_MAX], tag[TAG_MAX];
	int klen = key_text(op->key, key), tlen;
	u32 vlen = b->cfg.value_len;

	op->number = ++op->client->number;
	tlen = tag_text(op, tag);
	memset(value, ' ', vlen);
	memcpy(value, tag, tlen);
	return pbft_kv_put(out, cap, key, klen, value, max(vlen, (u32)tlen));
}

/*
 * Choose the next key. With --sequential the warm-up uses only the last key, so that all other keys
 * are first accessed during the measurement.
 */
static u32 next_key(const struct bench *b, struct bench_client *c)
{
	if (!b->cfg.sequential)
		return random_next(c) % b->cfg.key_space;
	return b->phase == PHASE_MEASURE ? b->issued % b->cfg.key_space : b->cfg.key_space - 1;
}

int workload_encode(struct bench *b, struct bench_op *op, void *out, size_t cap)
{
	char key[TAG_MAX];

	if (b->cfg.workload == LOAD_ECHO)
		return pbft_kv_echo(out, cap, b->cfg.request_len, b->cfg.reply_len);
	op->key = next_key(b, op->client);
	op->read = b->cfg.workload == LOAD_GET ||
		   (b->cfg.workload == LOAD_MIX &&
		    random_next(op->client) % 100 < b->cfg.read_percent);
	if (!op->read)
		return encode_put(b, op, out, cap);
	return pbft_kv_get(out, cap, key, key_text(op->key, key));
}

/* ---- checking results ----------------------------------------------- */

/* Return the value that a GET found, without its padding, or NULL if the result is malformed. */
static const char *read_tag(const void *data, u32 len, char tag[TAG_MAX])
{
	struct pbft_kv_reader r;
	const u8 *value;
	u32 vlen, n;
	u8 code;

	pbft_kv_read_init(&r, data, len);
	if (pbft_kv_read_u8(&r, &code))
		return NULL;
	if (code == PBFT_KV_NOT_FOUND)
		return "nil";
	if (code != PBFT_KV_OK || pbft_kv_read_string(&r, &value, &vlen))
		return NULL;
	for (n = 0; n < vlen && n < TAG_MAX - 1 && value[n] > ' ' && value[n] < 127; n++)
		tag[n] = value[n];
	tag[n] = '\0';
	return n ? tag : "?";
}

static const char *answer(struct bench *b, const struct bench_op *op, int err,
			  u8 status, const void *data, u32 len, char tag[TAG_MAX])
{
	if (err)
		return "unknown";
	if (status == PBFT_LOGGED)
		return "ok";
	if (status != PBFT_DONE)
		return NULL;
	/* Accept any result for ECHO, because the module's no-op service sends a fixed reply. */
	if (b->cfg.workload == LOAD_ECHO)
		return "ok";
	if (op->read)
		return read_tag(data, len, tag);
	return len == 1 && *(const u8 *)data == PBFT_KV_OK ? "ok" : NULL;
}

static void history_line(struct bench *b, const struct bench_op *op, u64 now,
			 int err, const char *result)
{
	char key[TAG_MAX], tag[TAG_MAX] = "-", returned[24] = "-";

	key_text(op->key, key);
	if (!op->read)
		tag_text(op, tag);
	if (!err)
		snprintf(returned, sizeof(returned), "%llu", (unsigned long long)now);
	if (fprintf(b->history, "%u %llu %s %s %s %s %s\n", op->client->id,
		    (unsigned long long)op->invoked, returned,
		    op->read ? "get" : "put", key, tag, result) < 0 && !b->history_lost)
		b->history_lost = errno;
}

bool workload_result(struct bench *b, const struct bench_op *op, u64 now, int err,
		     u8 status, const void *data, u32 len)
{
	char tag[TAG_MAX];
	const char *result = answer(b, op, err, status, data, len, tag);

	if (b->history)
		history_line(b, op, now, err, result ?: "malformed");
	return result && !err;
}

bool history_open(struct bench *b)
{
	if (!b->cfg.history)
		return true;
	b->history = fopen(b->cfg.history, "we");
	if (!b->history) {
		report_error("%s: %s", b->cfg.history, strerror(errno));
		return false;
	}
	fputs("# client invoked returned op key argument result\n", b->history);
	return true;
}

bool history_close(struct bench *b)
{
	if (!b->history)
		return true;
	if (fclose(b->history) && !b->history_lost)
		b->history_lost = errno;
	if (b->history_lost)
		report_error("%s: cannot write the history: %s", b->cfg.history,
			     strerror(b->history_lost));
	return !b->history_lost;
}
