// SPDX-License-Identifier: GPL-2.0
/*
 * The daemon's side of the protocol with a service that runs in its own process. The daemon sends
 * the service a whole batch. For each operation in turn, the service asks the daemon to read and
 * write keys, and then sends the result.
 *
 * An operation that exceeds a size limit is refused, which happens identically on every replica.
 * Any other failure of the service stops this replica. Refusing the operation would be unsafe then,
 * because a replica with more time or memory may have executed it.
 */
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <linux/unaligned.h>
#include <stdio.h>
#include <stdlib.h>
#include "lib/util/buf.h"
#include "lib/util/escape.h"
#include "store/evidence.h"
#include "command.h"
#include "exec.h"
#include "record.h"

#define PREFIX_MAX	64
#define PAGE_BYTES	(64u << 10)	/* the longest answer to the frame 'l' */
#define PAGE_HEAD	6		/* its length, its letter, and whether more may follow */

static_assert(PAGE_HEAD + 8 + PBFT_KV_KEY_MAX + PBFT_KV_VALUE_MAX <= PAGE_BYTES);

struct exec {
	struct pbft_service_ops ops;
	char name[PBFT_SERVICE_NAME_MAX + 1];
	char publishes[PREFIX_MAX + 1];
	struct pbft_run run;
	u64 seq;		/* sequence number of the current batch */
	struct buf batch;	/* the current batch, encoded as a frame */
	const char *refused;	/* why the current operation is refused, or NULL */
	bool restart;		/* the service was restarted to find the operation that fails */
	struct pbft_recording *record;
	u8 page[PAGE_BYTES];
};

static struct exec *to_exec(const struct pbft_service_ops *ops)
{
	return container_of((struct pbft_service_ops *)ops, struct exec, ops);
}

/* ---- error messages ----------------------------------------------------------------- */

struct advice {
	char s[160];
};

/* A service that has run out of memory ends like any other, or prints its runtime's complaint. */
static struct advice memory_advice(const struct exec *x)
{
	struct advice a = { "" };

	if (x->run.broke_off)
		snprintf(a.s, sizeof(a.s), "; if it lacks memory, raise --service-memory from %llu MB, or give its runtime a lower limit, such as -Xmx",
			 (unsigned long long)x->run.opts->memory >> 20);
	return a;
}

/*
 * Set st->err to say that the service failed before it answered @op. The real cause may be a later
 * operation, because a service may buffer its answers. To find that operation, the service must be
 * restarted and given one operation at a time.
 */
static int failed(const struct exec *x, const struct pbft_op *op)
{
	char text[PBFT_SHOWN];
	const char *op_text = pbft_show_bytes(text, op->data, op->len, 0);
	int len;

	/* The daemon's message goes to its log. That of a tool goes to the owner of the data. */
	if (op->st->opts.background) {
		pbft_store_note_evidence(op->st, "operation %u of batch %llu is %s\n", op->number,
					 (unsigned long long)x->seq, op_text);
		op_text = "which the file \"" PBFT_EVIDENCE_FILE "\" beside the database quotes";
	}
	len = snprintf(op->st->err, sizeof(op->st->err),
		       "the service %s %s; it had not answered operation %u of batch %llu, client %u, %s%s",
		       x->name, x->run.why, op->number, (unsigned long long)x->seq, op->client,
		       op_text, memory_advice(x).s);
	if (x->restart && len < (int)sizeof(op->st->err))
		snprintf(op->st->err + len, sizeof(op->st->err) - len,
			 "; if all replicas exit with this error, start each with --skip %llu.%u",
			 (unsigned long long)x->seq, op->number);
	return PBFT_SERVICE_FAILED;
}

static int malformed(struct exec *x, const struct pbft_op *op, char kind)
{
	pbft_run_stop(&x->run);
	x->run.crashed = true;
	snprintf(x->run.why, sizeof(x->run.why), "has sent a malformed frame of kind 0x%02x",
		 (u8)kind);
	return failed(x, op);
}

/* ---- one operation -------------------------------------------------------------------- */

static const char long_key[] = "a key has 1 to 256 bytes";

/* Refuse the current operation. Only the first reason is kept. */
static void refuse(struct exec *x, const char *why)
{
	if (!x->refused)
		x->refused = why;
}

static bool key_fits(struct exec *x, u32 klen)
{
	if (klen >= 1 && klen <= PBFT_KV_KEY_MAX)
		return true;
	refuse(x, long_key);
	return false;
}

/* Answer a lookup with @value, preceded by @key if that is given. A NULL @value means not found. */
static int answer(struct exec *x, const struct pbft_op *op, const MDB_val *key,
		  const MDB_val *value)
{
	u8 head[4 + 2 + 4 + PBFT_KV_KEY_MAX];
	struct pbft_kv_writer w = { head, sizeof(head), 4 };
	const size_t more = value ? value->mv_size : 0;
	__le32 len;
	int err;

	pbft_kv_write_u8(&w, 'V');
	pbft_kv_write_u8(&w, !!value);
	if (key)
		pbft_kv_write_string(&w, key->mv_data, key->mv_size);
	len = cpu_to_le32(w.len - 4 + more);
	memcpy(head, &len, sizeof(len));
	err = pbft_run_write(&x->run, head, w.len) ?:
	      more ? pbft_run_write(&x->run, value->mv_data, more) : 0;
	return err ? failed(x, op) : 0;
}

static int get(struct exec *x, struct pbft_op *op, const struct pbft_frame *f)
{
	MDB_val value;
	int err = key_fits(x, f->len) ? pbft_op_get(op, f->data, f->len, &value) : -ENOENT;

	if (err && err != -ENOENT)
		return err;
	if (!err)
		pbft_recording_found(x->record, f->data, f->len, value.mv_data, value.mv_size);
	return answer(x, op, NULL, err ? NULL : &value);
}

static int open_key(struct exec *x, struct pbft_op *op)
{
	const MDB_val key = { 32, (void *)op->open_key };

	return answer(x, op, NULL, op->open_key ? &key : NULL);
}

static int answer_first(struct exec *x, struct pbft_pairs *pairs)
{
	MDB_val k, v;
	const int ret = pbft_pairs_next(pairs, &k, &v);

	if (ret <= 0)
		return ret ?: answer(x, pairs->op, NULL, NULL);
	pbft_recording_found(x->record, k.mv_data, k.mv_size, v.mv_data, v.mv_size);
	return answer(x, pairs->op, &k, &v);
}

/*
 * Answer with up to @count records. The service may never look at some of them, and replicas of
 * other releases read none ahead. So no limit on an operation may count the records that it reads.
 */
static int answer_page(struct exec *x, struct pbft_pairs *pairs, u32 count)
{
	struct pbft_kv_writer w = { x->page, sizeof(x->page), PAGE_HEAD };
	MDB_val k, v;
	int ret = 1;

	while (count-- && (ret = pbft_pairs_next(pairs, &k, &v)) > 0 &&
	       8 + k.mv_size + v.mv_size <= w.cap - w.len) {
		pbft_recording_found(x->record, k.mv_data, k.mv_size, v.mv_data, v.mv_size);
		pbft_kv_write_string(&w, k.mv_data, k.mv_size);
		pbft_kv_write_string(&w, v.mv_data, v.mv_size);
	}
	if (ret < 0)
		return ret;
	put_unaligned_le32(w.len - 4, x->page);
	x->page[4] = 'V';
	x->page[5] = !!ret;
	return pbft_run_write(&x->run, x->page, w.len) ? failed(x, pairs->op) : 0;
}

/* Look up the keys with a given prefix that come after a given key: the first, or a page. */
static int list(struct exec *x, struct pbft_op *op, const struct pbft_frame *f)
{
	const bool paged = f->kind == 'l';
	struct pbft_kv_reader r;
	struct pbft_pairs pairs;
	u32 plen, count = 1;
	const u8 *prefix;
	int ret;

	pbft_kv_read_init(&r, f->data, min(f->len, PBFT_FRAME_MAX - 1));
	if ((paged && pbft_kv_read_u32(&r, &count)) || !count ||
	    pbft_kv_read_string(&r, &prefix, &plen))
		return malformed(x, op, f->kind);
	if (plen > PBFT_KV_KEY_MAX || r.end - r.p > PBFT_KV_KEY_MAX) {
		refuse(x, long_key);
		return answer(x, op, NULL, NULL);
	}
	ret = pbft_pairs_start(op, &pairs, prefix, plen, r.p, r.end - r.p);
	if (ret)
		return ret;
	ret = paged ? answer_page(x, &pairs, count) : answer_first(x, &pairs);
	pbft_pairs_end(&pairs);
	return ret;
}

static int written(struct exec *x, const struct pbft_op *op, int ret)
{
	if (!ret)
		refuse(x, op->written > PBFT_OP_WRITES_MAX ? "an operation writes at most 1 MiB" :
							     "there is no room");
	return min(ret, 0);
}

static int put(struct exec *x, struct pbft_op *op, const struct pbft_frame *f)
{
	struct pbft_kv_reader r;
	const u8 *key;
	u32 klen;

	if (f->len > PBFT_FRAME_MAX - 1) {
		refuse(x, "a value has at most 60416 bytes");
		return 0;
	}
	pbft_kv_read_init(&r, f->data, f->len);
	if (pbft_kv_read_string(&r, &key, &klen))
		return malformed(x, op, f->kind);
	if (r.end - r.p > PBFT_KV_VALUE_MAX)
		refuse(x, "a value has at most 60416 bytes");
	if (!key_fits(x, klen) || x->refused)
		return 0;
	pbft_recording_changed(x->record, key, klen);
	return written(x, op, pbft_op_put(op, key, klen, r.p, r.end - r.p));
}

static int delete(struct exec *x, struct pbft_op *op, const struct pbft_frame *f)
{
	int ret;

	if (!key_fits(x, f->len) || x->refused)
		return 0;
	pbft_recording_changed(x->record, f->data, f->len);
	ret = pbft_op_delete(op, f->data, f->len);
	return ret == -ENOENT ? 0 : written(x, op, ret);
}

/* Copy the result in the frame @f to @op, or the reason if the operation was refused. */
static int done(struct exec *x, struct pbft_op *op, const struct pbft_frame *f)
{
	if (!f->len || f->data[0] > 1)
		return malformed(x, op, f->kind);
	if (f->len - 1 > PBFT_OP_MAX)
		refuse(x, "a result has at most 61440 bytes");
	op->status = x->refused || f->data[0] ? PBFT_ST_APP_ERROR : PBFT_ST_OK;
	op->result.len = x->refused ? strlen(x->refused) : f->len - 1;
	memcpy(op->result.out, x->refused ? (const u8 *)x->refused : f->data + 1, op->result.len);
	return 0;
}

static int execute(const struct pbft_service_ops *ops, struct pbft_op *op)
{
	struct exec *x = to_exec(ops);
	struct pbft_frame f;
	int err;

	x->refused = NULL;
	pbft_recording_open_key(x->record, op->open_key);
	pbft_run_wait(&x->run);
	for (;;) {
		err = pbft_run_frame(&x->run, &f);
		if (err)
			return failed(x, op);
		switch (f.kind) {
		case 'g':
			err = get(x, op, &f);
			break;
		case 'n':
		case 'l':
			err = list(x, op, &f);
			break;
		case 'k':
			err = f.len ? malformed(x, op, f.kind) : open_key(x, op);
			break;
		case 'p':
			err = put(x, op, &f);
			break;
		case 'd':
			err = delete(x, op, &f);
			break;
		case '=':
			return done(x, op, &f);
		default:
			return malformed(x, op, f.kind);
		}
		if (err)
			return err;
	}
}

/* ---- a batch ---------------------------------------------------------------------------- */

static int begin(const struct pbft_service_ops *ops, struct pbft_store *st,
		 const struct pbft_log_head *head, const struct pbft_store_req *const *reqs,
		 u32 count)
{
	struct exec *x = to_exec(ops);
	struct buf *b = &x->batch;

	x->seq = head->seq;
	buf_clear(b);
	buf_add(b, "\0\0\0\0B", 5);
	buf_add_u64(b, head->seq);
	buf_add_u64(b, head->time);
	for (u32 i = 0; i < count; i++) {
		buf_add_u32(b, pbft_store_key_owner(st, reqs[i]->client));
		buf_add_string(b, reqs[i]->op, reqs[i]->op_len);
	}
	if (b->lost) {
		snprintf(st->err, sizeof(st->err), "out of memory for a batch");
		return -ENOMEM;
	}
	buf_set_u32(b, 0, b->len - 4);
	pbft_recording_batch(x->record, b->data, b->len);
	pbft_run_wait(&x->run);
	/*
	 * Ignore a write error here, because execute() reports it when the first answer is missing.
	 */
	pbft_run_write(&x->run, b->data, b->len);
	return 0;
}

/* ---- starting and stopping ---------------------------------------------------------------- */

static bool name_fits(const u8 *name, u32 len)
{
	u32 i;

	for (i = 0; i < len; i++)
		if (!(name[i] >= 'a' && name[i] <= 'z') && !(name[i] >= '0' && name[i] <= '9') &&
		    name[i] != '-')
			return false;
	return len >= 1 && len <= PBFT_SERVICE_NAME_MAX &&
	       !(len == 2 && !memcmp(name, "kv", 2));
}

/* Parse what follows the service's name in its hello frame: nothing, or "@VERSION". */
static bool parse_version(u32 *version, const u8 *text, u32 len)
{
	u64 value = 0;

	for (u32 i = 1; i < len; i++) {
		if (!isdigit(text[i]) || i > 9)
			return false;
		value = 10 * value + text[i] - '0';
	}
	*version = value;
	return !len || value;
}

static int parse_name(struct exec *x, const u8 *text, u32 size)
{
	const u8 *at = memchr(text, '@', min_t(u32, size, PBFT_SERVICE_NAME_MAX + 1));
	const u32 len = at ? (u32)(at - text) : size;
	u32 version;

	if (!name_fits(text, len)) {
		snprintf(x->run.why, sizeof(x->run.why),
			 "has an invalid or reserved name: a name has 1 to 15 letters a to z, digits and hyphens");
	} else if (!parse_version(&version, text + len, size - len)) {
		snprintf(x->run.why, sizeof(x->run.why),
			 "has no version from 1 to 999999999 after the @ in its name");
	} else if (x->name[0] && version != x->ops.version) {
		snprintf(x->run.why, sizeof(x->run.why), "has been replaced by version %u",
			 version);
	} else {
		memcpy(x->name, text, len);
		x->ops.version = version;
		return 0;
	}
	return -EPROTO;
}

/*
 * Parse the service's name in its hello frame. After the name may come a zero byte and a key
 * prefix. The service publishes the records whose keys have that prefix: clients may read them as
 * they appear (apply/follow.c).
 */
static int parse_name_and_prefix(struct exec *x, const u8 *text, u32 size)
{
	const u32 len = strnlen((const char *)text, min_t(u32, size, PBFT_FRAME_MAX - 5));
	const u32 plen = size - min(size, len + 1);

	if (len == size)
		return parse_name(x, text, size);
	if (!plen || plen > PREFIX_MAX || text[len] || memchr(text + len + 1, 0, plen)) {
		snprintf(x->run.why, sizeof(x->run.why),
			 "has an invalid key prefix for its published entries: a prefix has 1 to %u bytes, none of them zero",
			 PREFIX_MAX);
		return -EPROTO;
	}
	x->ops.publishes = memcpy(x->publishes, text + len + 1, plen);
	return parse_name(x, text, len);
}

/* Exchange protocol versions, and receive the service's name. */
static int hello(struct exec *x)
{
	const u8 ours[] = { 5, 0, 0, 0, 'H', PBFT_SERVICE_PROTOCOL, 0, 0, 0 };
	struct pbft_frame f;
	__le32 version;
	int err;

	pbft_run_wait(&x->run);
	err = pbft_run_write(&x->run, ours, sizeof(ours)) ?: pbft_run_frame(&x->run, &f);
	if (err)
		return err;
	memcpy(&version, f.data, sizeof(version));
	if (f.kind != 'h' || f.len < sizeof(version))
		snprintf(x->run.why, sizeof(x->run.why), "does not answer with a hello");
	else if (le32_to_cpu(version) != PBFT_SERVICE_PROTOCOL)
		snprintf(x->run.why, sizeof(x->run.why),
			 "speaks version %u of the protocol, this program version %u",
			 le32_to_cpu(version), PBFT_SERVICE_PROTOCOL);
	else
		return parse_name_and_prefix(x, f.data + 4, f.len - 4);
	return -EPROTO;
}

static int restart(const struct pbft_service_ops *ops)
{
	struct exec *x = to_exec(ops);

	pbft_run_stop(&x->run);
	/*
	 * Stop recording the service's input, because the failed batch is executed again and would
	 * be recorded twice.
	 */
	pbft_recording_close(x->record);
	x->record = NULL;
	x->restart = true;
	return pbft_run_start(&x->run, x->run.opts) ?: hello(x);
}

/*
 * Did the service crash, as opposed to running out of time or memory? An exit for lack of memory
 * cannot be distinguished from a crash. So return false if the memory limit is below the default,
 * because the low limit may be the cause.
 */
static bool crashed(const struct pbft_service_ops *ops)
{
	const struct pbft_run *r = &to_exec(ops)->run;

	return r->crashed && r->opts->memory >= PBFT_RUN_DEFAULTS.memory;
}

int pbft_service_exec(const struct pbft_service_ops **out, const struct pbft_run_opts *opts,
		      char *err, size_t errlen)
{
	struct exec *x = calloc(1, sizeof(*x));
	int rc;

	if (!x) {
		snprintf(err, errlen, "out of memory for the service");
		return -ENOMEM;
	}
	x->ops = (struct pbft_service_ops){
		.name = x->name, .has_versions = true,
		.refuses = true, .begin = begin, .execute = execute, .restart = restart,
		.crashed = crashed,
	};
	rc = pbft_run_start(&x->run, opts) ?: hello(x);
	if (rc)
		snprintf(err, errlen, "the service %s %s%s", pbft_command_name(opts->service),
			 x->run.why, memory_advice(x).s);
	else if (opts->record)
		rc = pbft_recording_open(&x->record, opts->record, x->name, err, errlen);
	if (rc) {
		pbft_service_exec_stop(&x->ops);
		return rc;
	}
	*out = &x->ops;
	return 0;
}

int pbft_services_exec(struct pbft_store_opts *store, const struct pbft_run_opts *now,
		       struct pbft_run_opts *next, char *err, size_t errlen)
{
	const char *command = next->service;
	const struct pbft_service_ops *a, *b;
	int rc = pbft_service_exec(&store->service, now, err, errlen);

	if (rc || !command)
		return rc;
	*next = *now;
	next->service = command;
	next->record = NULL;
	rc = pbft_service_exec(&store->next_service, next, err, errlen);
	a = store->service;
	b = store->next_service;
	if (rc || (!strcmp(a->name, b->name) && a->version != b->version))
		return rc;
	snprintf(err, errlen,
		 "--service is %s, version %u, and --next-service is %s, version %u: they need the same name and different versions, as in %s@%u",
		 a->name, a->version, b->name, b->version, a->name, a->version + 1);
	return -EINVAL;
}

void pbft_service_exec_stop(const struct pbft_service_ops *ops)
{
	struct exec *x;

	if (!ops)
		return;
	x = to_exec(ops);
	pbft_run_stop(&x->run);
	pbft_recording_close(x->record);
	free(x->batch.data);
	free(x);
}
