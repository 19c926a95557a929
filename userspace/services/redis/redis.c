// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service executes Redis commands and key-value operations on one state.
 * lib/ops/redis_commands.h describes an operation's format. This file runs its commands in order.
 */
#include <linux/unaligned.h>
#include <stdio.h>
#include "store/format.h"
#include "redis.h"

/* Maximum number of arguments that fit in an operation. */
#define ARGS_MAX	(PBFT_OP_MAX / 4)
/* The work that is left for any operation. It suffices to replace a value of the largest size. */
#define SMALL_WORK	4096
/* redis_work() counts each step of a scan as a lookup, so a READ gets more units than elsewhere. */
#define READ_WORK	(2 * PBFT_READ_WORK)
/* The bytes of dead data that are removed first for a command that finds the store full. */
#define ROOM_MIN	4096

struct command {
	const char *name;
	int arity;
	bool reads;
	int first, last, step;	/* which arguments are keys */
	redis_command *run;
};

static const struct command commands[] = {
#define X(name, arity, reads, first, last, step) \
	{ #name, arity, reads, first, last, step, redis_cmd_##name },
	PBFT_REDIS_COMMANDS(X)
#undef X
};

static int compare(const void *name, const void *command)
{
	return strcmp(name, ((const struct command *)command)->name);
}

static const struct command *find_command(struct redis_str name)
{
	char low[16];
	u32 i;

	if (name.len >= sizeof(low))
		return NULL;
	for (i = 0; i < name.len; i++)
		low[i] = name.s[i] >= 'A' && name.s[i] <= 'Z' ? name.s[i] + 'a' - 'A' : name.s[i];
	low[i] = 0;
	return bsearch(low, commands, ARRAY_SIZE(commands), sizeof(*commands), compare);
}

/* ---- roles ----------------------------------------------------------------------- */

/* Check the client's @access to @key, or to every key if @key.s is NULL. */
static int check_key(struct redis *r, enum pbft_access access, struct redis_str key)
{
	if (pbft_role_allows_key(r->op->role, access, key.s, key.len))
		return 0;
	pbft_role_refusal(r->denial, r->op->role, access, key.s ? "the key" : "all keys", key.s,
			  key.len);
	return redis_stop(r, REDIS_DENIED);
}

/* A command that names no key counts as accessing all, unless it is known to access none. */
static int check_role(struct redis *r, const struct command *c)
{
	const enum pbft_access access = c->reads ? PBFT_ACCESS_READ : PBFT_ACCESS_WRITE;
	const int last = c->last < 0 ? (int)r->argc - 1 : c->last;
	int ret = 0;

	if (!r->op->role || c->run == redis_cmd_ping || c->run == redis_cmd_echo ||
	    c->run == redis_cmd_time)
		return 0;
	if (!c->first)
		return check_key(r, access, (struct redis_str){ 0 });
	for (int i = c->first; !ret && i <= last; i += c->step)
		ret = check_key(r, access, r->argv[i]);
	return ret;
}

/* ---- one command ----------------------------------------------------------------- */

static int run(struct redis *r)
{
	const struct command *c = find_command(r->argv[0]);

	if (c && c->run == redis_cmd_info) {
		const int has_info = pbft_state_has(r->op->st, SWEEPS);

		if (has_info < 0)
			return has_info;
		c = has_info ? c : NULL;
	}
	if (!c || (c->run == redis_cmd_keys && !r->exact))
		return redis_error(r, "ERR unknown command '%.*s'", (int)min(r->argv[0].len, 100u),
				   r->argv[0].s);
	r->name = c->name;
	if (c->arity < 0 ? r->argc < (u32)-c->arity : r->argc != (u32)c->arity)
		return redis_error(r, "ERR wrong number of arguments for '%s' command", c->name);
	if (r->op->read && !c->reads)
		return redis_stop(r, REDIS_ORDER);
	return check_role(r, c) ?: redis_check_work(r) ?: c->run(r);
}

/* Run @fn, and roll back its writes unless it succeeds. */
static int run_or_undo(struct redis *r, redis_command *fn)
{
	struct pbft_store *st = r->op->st;
	struct pbft_op_savepoint start;
	int ret, err = 0;

	if (r->op->read)
		return fn(r);
	pbft_store_op_begin(st, &start);
	ret = fn(r);
	if (ret == STOP || (!ret && r->op->status != PBFT_ST_OK))
		err = pbft_store_op_rollback(st, &start) ?: redis_load_generation(r);
	pbft_store_op_end(st, &start);
	return err ?: ret;
}

/*
 * Like run_or_undo(). But if the store is full, remove dead data and try again, each time with twice
 * as much room, until that exceeds what any command may write.
 */
static int run_with_room(struct redis *r, redis_command *fn)
{
	struct pbft_op *op = r->op;
	const u64 written = op->written, budget = r->budget;
	const size_t len = op->result.len;
	const bool refused = op->st->refused;

	for (u64 room = ROOM_MIN; ; room *= 2) {
		const u64 used = op->st->used;
		int ret, err;

		r->full = false;
		ret = run_or_undo(r, fn);
		if (ret < 0 || !r->full || !redis_sweeps(r) || room > PBFT_OP_WRITES_MAX)
			return ret;
		err = redis_make_room(r, room);
		if (err || (op->st->used == used && !r->has_dead))
			return err ?: ret;
		op->status = PBFT_ST_OK;
		op->result.len = len;
		op->written = written;
		op->st->refused = refused;
		r->budget = budget;
		/* The batch may remove nothing more, but the next one will. */
		if (op->st->used == used)
			return redis_stop(r, REDIS_BUSY);
	}
}

/* Replace line breaks and NULs, because a RESP error is one line and may quote the command. */
static int reply_error(struct redis *r, const char *error)
{
	char line[sizeof(r->error) + 4];
	const int len = snprintf(line, sizeof(line), "-%s\r\n", error);
	int i;

	for (i = 0; i < len - 2; i++)
		if (line[i] == '\r' || line[i] == '\n' || !line[i])
			line[i] = ' ';
	return redis_reply(r, line, len);
}

static int reply_denied(struct redis *r)
{
	char line[sizeof(r->denial)];

	return redis_reply(r, line, snprintf(line, sizeof(line), "-NOPERM %s\r\n",
					     r->denial + strlen(PBFT_DENIED_TEXT)));
}

static const char *stop_error(const struct redis *r)
{
	switch (r->why) {
	case REDIS_DENIED:
		return r->denial;
	case REDIS_REPLY:
		return "ERR the reply has more than 60 KiB: ask for a part of it";
	case REDIS_WRITES:
		return "ERR the command writes more than 1 MiB";
	case REDIS_BUSY:
		return PBFT_BUSY_TEXT;
	default:
		return "ERR the command looks at too many elements";
	}
}

/*
 * Execute the command in r->argv. Return 0 if a reply was written, even an error reply, or STOP if
 * the client must resend the command in another operation.
 *
 * @alone is set for the first command of a non-atomic operation. If such a command exceeds a limit,
 * it gets an error reply instead of STOP, because it would exceed the limit in any other operation
 * too. A command that the role does not allow stops only an @atomic operation.
 */
static int execute_command(struct redis *r, bool atomic, bool alone)
{
	const size_t len = r->op->result.len;
	const int ret = run_with_room(r, run);

	if (ret != STOP)
		return ret;
	r->op->result.len = len;
	if (r->why == REDIS_ERROR)
		return reply_error(r, r->error);
	if (r->why == REDIS_DENIED && !atomic)
		return reply_denied(r);
	if (!alone || r->why == REDIS_ORDER || r->why == REDIS_BUSY)
		return STOP;
	return reply_error(r, stop_error(r));
}

/* ---- an operation ---------------------------------------------------------------- */

/* Refuse the whole operation with the error @why; run_or_undo() then rolls back its writes. */
static int refuse(struct redis *r, const char *why)
{
	r->op->result.len = 0;
	r->op->status = PBFT_ST_APP_ERROR;
	return redis_reply(r, why, strlen(why));
}

static int malformed(struct redis *r)
{
	return refuse(r, "ERR malformed operation");
}

static bool read_str(struct pbft_kv_reader *p, struct redis_str *s)
{
	return !pbft_kv_read_string(p, &s->s, &s->len);
}

static bool read_command(struct pbft_kv_reader *p, struct redis *r)
{
	u32 i;

	if (pbft_kv_read_u32(p, &r->argc) || !r->argc || r->argc > ARGS_MAX)
		return false;
	for (i = 0; i < r->argc; i++)
		if (!read_str(p, &r->argv[i]))
			return false;
	return true;
}

/*
 * @marks lists the keys of a WATCH, each with its mark at that time. Set *@changed if any of them
 * differs now, and clear *@valid if @marks is malformed.
 */
static int check_marks(struct redis *r, struct redis_str marks, bool *changed, bool *valid)
{
	u8 now[PBFT_REDIS_MARK];
	struct pbft_kv_reader p;
	struct redis_str key;
	struct redis_key k;
	int ret;

	pbft_kv_read_init(&p, marks.s, marks.len);
	*valid = true;
	while (!pbft_kv_read_end(&p)) {
		if (!read_str(&p, &key) || key.len > PBFT_REDIS_KEY_MAX ||
		    p.end - p.p < PBFT_REDIS_MARK) {
			*valid = false;
			return 0;
		}
		ret = check_key(r, PBFT_ACCESS_READ, key) ?: redis_peek_key(r, key, &k) ?:
		      redis_mark(r, &k, now);
		if (ret)
			return ret;
		*changed |= memcmp(now, p.p, PBFT_REDIS_MARK) != 0;
		p.p += PBFT_REDIS_MARK;
	}
	return 0;
}

/* Run the commands in order, until one exceeds a limit of the operation. */
static int run_commands(struct redis *r, struct pbft_kv_reader *p, bool atomic, u32 *done)
{
	int ret = 0;

	for (*done = 0; !pbft_kv_read_end(p); ++*done) {
		if (!read_command(p, r))
			return malformed(r);
		ret = execute_command(r, atomic, !atomic && !*done);
		if (ret)
			break;
	}
	if (ret != STOP || r->why == REDIS_ORDER)
		return ret;
	return atomic || (!*done && r->why == REDIS_BUSY) ? refuse(r, stop_error(r)) : 0;
}

/* Return the length of what precedes PBFT_REDIS_OP in an operation with the gateway's clock. */
static u32 clock_len(const struct redis *r)
{
	const u8 *data = r->op->data;

	return r->exact && r->op->len > PBFT_REDIS_CLOCK_LEN && data[0] == PBFT_REDIS_CLOCK_OP ?
	       PBFT_REDIS_CLOCK_LEN : 0;
}

static int commands_op(struct redis *r)
{
	u8 *out = r->op->result.out;
	struct pbft_kv_reader p;
	struct redis_str marks;
	bool changed = false, valid;
	u8 op, flags;
	u32 done = 0;
	int ret;

	pbft_kv_read_init(&p, r->op->data, r->op->len);
	p.p += clock_len(r);
	if (pbft_kv_read_u8(&p, &op) || pbft_kv_read_u8(&p, &flags) || !read_str(&p, &marks))
		return malformed(r);
	r->resp3 = flags & PBFT_REDIS_RESP3;
	r->may_ask = flags & PBFT_REDIS_MAY_ASK && !clock_len(r);
	r->op->result.len = PBFT_REDIS_RESULT_HEAD;
	ret = check_marks(r, marks, &changed, &valid);
	if (ret || !valid)
		return ret ?: malformed(r);
	if (!changed || !(flags & PBFT_REDIS_ATOMIC))
		ret = run_commands(r, &p, flags & PBFT_REDIS_ATOMIC, &done);
	if (ret || r->op->status != PBFT_ST_OK)
		return ret;
	out[0] = changed;
	put_unaligned_le32(done, out + 1);
	return 0;
}

/*
 * Return the limit on redis_work(). The first operation of a request has only the limits of any
 * operation, so that it succeeds at last if its client repeats it.
 */
static u64 work_max(const struct redis *r)
{
	const struct pbft_budget *b = pbft_op_budget(r->op);
	const u64 left = PBFT_REQUEST_WORK - min_t(u64, b->work, PBFT_REQUEST_WORK);

	if (r->op->read)
		return READ_WORK;
	if (!pbft_batch_has(r->op->st, BUDGETS) || !b->work)
		return U64_MAX;
	return redis_work(r) + max_t(u64, left, SMALL_WORK + PBFT_WORK_PER_BYTE * r->op->len);
}

static int execute(const struct pbft_service_ops *s, struct pbft_op *op)
{
	struct redis_str argv[ARGS_MAX];
	const int exact = op->read ? pbft_state_has(op->st, EXACT_REDIS) :
				     pbft_batch_has(op->st, EXACT_REDIS);
	struct redis r = {
		.op = op, .exact = exact > 0, .budget = REDIS_WORK_MAX, .argv = argv,
		.work_max = U64_MAX,
	};
	const u8 *data = op->data;
	const bool ours = op->len && data[clock_len(&r)] == PBFT_REDIS_OP;
	const u64 clock = clock_len(&r) ? get_unaligned_le64(data + 1) : 0;
	int ret = min(exact, 0) ?: redis_load_generation(&r) ?: redis_set_times(&r, clock) ?:
		  op->read ? 0 : redis_clean(&r);
	const u32 first_write = op->writes;

	r.work_max = work_max(&r);
	if (!ret)
		ret = ours ? run_or_undo(&r, commands_op) : run_with_room(&r, redis_kv);
	r.may_ask = false;
	if (!ret && !op->read)
		ret = redis_clean_after(&r, op->writes - first_write) ?: redis_count_more(&r);
	pbft_op_budget(op)->work += redis_work(&r);
	if (ret != STOP)
		return ret;
	op->order = op->read;
	return op->read ? 0 : refuse(&r, stop_error(&r));
}

const struct pbft_service_ops pbft_service_redis = {
	.name = "redis",
	.reads = true,
	.confines = true,
	.execute = execute,
	.needs_sweep = redis_needs_sweep,
	.sweep = redis_sweep,
};
