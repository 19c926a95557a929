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
	return snprintf(text, TAG_MAX, "%u.%llx.%llu", op->client->label,
			(unsigned long long)op->client->bench->run,
			(unsigned long long)op->number);
}

/* Return the next value for @op to write, which is valid until the next call. */
static struct pbft_slice next_value(struct bench *b, struct bench_op *op)
{
	static u8 value[PBFT_KV_VALUE_MAX + TAG_MAX];
	char tag[TAG_MAX];
	u32 tlen;

	op->number = ++op->client->number;
	tlen = tag_text(op, tag);
	memset(value, ' ', b->cfg.value_len);
	memcpy(value, tag, tlen);
	return (struct pbft_slice){ value, max(b->cfg.value_len, tlen) };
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

/* ---- checking results ----------------------------------------------- */

/* Return the start of @value, without its padding. */
static const char *tag_of(const u8 *value, size_t len, char tag[TAG_MAX])
{
	u32 n;

	for (n = 0; n < len && n < TAG_MAX - 1 && value[n] > ' ' && value[n] < 127; n++)
		tag[n] = value[n];
	tag[n] = '\0';
	return n ? tag : "?";
}

/* Return the value that a GET found, without its padding, or NULL if the result is malformed. */
static const char *read_tag(const void *data, u32 len, char tag[TAG_MAX])
{
	struct pbft_kv_reader r;
	const u8 *value;
	u32 vlen;
	u8 code;

	pbft_kv_read_init(&r, data, len);
	if (pbft_kv_read_u8(&r, &code))
		return NULL;
	if (code == PBFT_KV_NOT_FOUND)
		return "nil";
	if (code != PBFT_KV_OK || pbft_kv_read_string(&r, &value, &vlen))
		return NULL;
	return tag_of(value, vlen, tag);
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

static void kv_done(void *arg, int err, u8 status, const void *data, u32 len)
{
	struct bench_op *op = arg;
	char tag[TAG_MAX];

	bench_op_done(op, err, status, answer(op->client->bench, op, err, status, data, len, tag), len);
}

static void mvcc_done(void *arg, int err, struct pbft_mvcc_response *res)
{
	const struct pbft_slice value = !err && res->n_kvs ? res->kvs->value : (struct pbft_slice){ 0 };
	struct bench_op *op = arg;
	char tag[TAG_MAX];

	bench_op_done(op, err, PBFT_DONE, err ? "unknown" : !op->read ? "ok" :
		      res->n_kvs ? tag_of(value.data, value.len, tag) : "nil", value.len);
	pbft_mvcc_response_free(res);
}

/* ---- submitting operations ------------------------------------------ */

static int submit_encoded(struct bench *b, struct bench_op *op, const void *out, int len)
{
	struct pbft_client *c = op->client->client;

	if (len < 0)
		return len;
	if (op->read)
		return pbft_client_read(c, out, len, b->cfg.timeout, kv_done, op);
	if (b->cfg.logged)
		return pbft_client_append(c, out, len, b->cfg.timeout, kv_done, op, NULL);
	return pbft_client_submit(c, out, len, b->cfg.timeout, kv_done, op);
}

int workload_submit(struct bench *b, struct bench_op *op)
{
	static u8 out[PBFT_OP_MAX];
	struct pbft_slice key, value = { 0 };
	char name[TAG_MAX];

	if (b->cfg.workload == LOAD_ECHO)
		return submit_encoded(b, op, out,
				      pbft_kv_echo(out, sizeof(out), b->cfg.request_len, b->cfg.reply_len));
	op->key = next_key(b, op->client);
	op->read = b->cfg.workload == LOAD_GET ||
		   (b->cfg.workload == LOAD_MIX &&
		    random_next(op->client) % 100 < b->cfg.read_percent);
	key = (struct pbft_slice){ name, key_text(op->key, name) };
	if (!op->read)
		value = next_value(b, op);
	if (b->cfg.mvcc) {
		const struct pbft_mvcc_request rq = {
			.type = op->read ? PBFT_MVCC_RANGE : PBFT_MVCC_PUT, .key = key, .value = value,
		};

		return pbft_mvcc_submit(op->client->mvcc, &rq, b->cfg.timeout, mvcc_done, op);
	}
	return submit_encoded(b, op, out, op->read ? pbft_kv_get(out, sizeof(out), name, key.len) :
			      pbft_kv_put(out, sizeof(out), name, key.len, value.data, value.len));
}

/* ---- the history ---------------------------------------------------- */

void history_add(struct bench *b, const struct bench_op *op, u64 now, int err, const char *result)
{
	char key[TAG_MAX], tag[TAG_MAX] = "-", returned[24] = "-";

	if (!b->history)
		return;
	key_text(op->key, key);
	if (!op->read)
		tag_text(op, tag);
	if (!err)
		snprintf(returned, sizeof(returned), "%llu", (unsigned long long)now);
	if (fprintf(b->history, "%u %llu %s %s %s %s %s\n", op->client->label,
		    (unsigned long long)op->invoked, returned,
		    op->read ? "get" : "put", key, tag, result ?: "malformed") < 0 && !b->history_lost)
		b->history_lost = errno;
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
