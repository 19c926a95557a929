// SPDX-License-Identifier: GPL-2.0
/*
 * Counts the large results that sessions hold, and drops some when there are too many. Dropping
 * replaces a result with PBFT_DROPPED_TEXT. It leaves the session's numbers alone, so the operation
 * is never executed again.
 */
#include "service.h"
#include "lib/util/clock.h"
#include "store/state_record.h"

#define RECORD_NUMBERS	(2 * PBFT_HOLDERS_PER_RECORD)

_Static_assert(RECORD_NUMBERS <= PBFT_STATE_NUMBERS_MAX, "the holders fit into their records");
_Static_assert(PBFT_RESULTS_TOTAL_MIN / 2 >= 2 * PBFT_CLIENT_WINDOW * PBFT_OP_MAX,
	       "a key has room for all results of one client");

#define for_each_holder(h, hs) \
	for (struct pbft_holder *h = (hs)->holder; h < (hs)->holder + (hs)->count; h++)

/* ---- the table of holders ---------------------------------------------------------- */

static struct pbft_holder *find(struct pbft_holders *hs, u32 session)
{
	for_each_holder(h, hs)
		if (h->session == session)
			return h;
	return NULL;
}

/* Record that @h now holds @bytes. If that is 0, its entry becomes free. */
static void set_bytes(struct pbft_holders *hs, struct pbft_holder *h, u32 bytes)
{
	u64 sum = 0;

	hs->changed |= BIT_ULL((h - hs->holder) / PBFT_HOLDERS_PER_RECORD);
	hs->bytes = hs->bytes - h->bytes + bytes;
	h->bytes = bytes;
	for_each_holder(other, hs)
		sum += other->key == h->key ? other->bytes : 0;
	for_each_holder(other, hs)
		if (other->key == h->key)
			other->key_bytes = sum;
	if (!bytes)
		*h = (struct pbft_holder){ 0 };
	while (hs->count && !hs->holder[hs->count - 1].session)
		hs->count--;
}

int pbft_results_load(struct pbft_store *st)
{
	struct pbft_holders *hs = &st->apply->holders;
	u64 number[RECORD_NUMBERS];
	int err = 0;

	memset(hs, 0, sizeof(*hs));
	hs->steps_owed = st->head.seq ? PBFT_REPLY_AGE_MAX : 0;
	for (u32 i = 0; !err && i < PBFT_HOLDERS_MAX; i++) {
		const u64 *n = number + 2 * (i % PBFT_HOLDERS_PER_RECORD);

		if (n == number)
			err = pbft_state_get_numbers(st, PBFT_SESSION_HOLDERS,
						     i / PBFT_HOLDERS_PER_RECORD, 0, number,
						     RECORD_NUMBERS);
		if (!n[0])
			continue;
		hs->count = i + 1;
		hs->holder[i] = (struct pbft_holder){
			.session = n[0], .key = n[0] >> 32, .minute = n[1] >> 32,
		};
		set_bytes(hs, &hs->holder[i], n[1]);
	}
	hs->changed = 0;
	return err;
}

void pbft_results_begin_batch(struct pbft_store *st)
{
	const u64 limit = st->apply->limit_replicated ? st->limit : PBFT_STORE_MAP_DEFAULT;
	struct pbft_holders *hs = &st->apply->holders;

	hs->minute = st->apply->time / (60 * NSEC_PER_SEC);
	hs->bytes_max = max_t(u64, limit / PBFT_RESULTS_SHARE, PBFT_RESULTS_TOTAL_MIN);
	st->results = min(hs->bytes, st->limit / PBFT_RESULTS_SHARE);
}

static int save_record(struct pbft_store *st, u32 index)
{
	const struct pbft_holder *h = &st->apply->holders.holder[index * PBFT_HOLDERS_PER_RECORD];
	u64 number[RECORD_NUMBERS];
	u32 count = 0;

	for (u32 i = 0; i < RECORD_NUMBERS; i += 2, h++) {
		number[i] = (u64)h->key << 32 | h->session;
		number[i + 1] = (u64)h->minute << 32 | h->bytes;
		count = h->session ? i + 2 : count;
	}
	return pbft_state_put_numbers(st, PBFT_SESSION_HOLDERS, index, number, count);
}

int pbft_results_end_batch(struct pbft_store *st)
{
	struct pbft_holders *hs = &st->apply->holders;
	int err = 0;

	for (; !err && hs->changed; hs->changed &= hs->changed - 1)
		err = save_record(st, __ffs64(hs->changed));
	return err;
}

/* ---- dropping results -------------------------------------------------------------- */

static u32 counted(size_t len)
{
	return len > PBFT_RESULT_SMALL ? len : 0;
}

/* A summary of the large results in some slots of a session. */
struct held {
	u32 bytes;
	u32 oldest_len;
	u64 oldest_t;
};

/* Examine @count slots of @session, beginning with that of reply @t. */
static int examine(struct pbft_store *st, u32 session, u64 t, u32 count, struct held *held)
{
	*held = (struct held){ .oldest_t = U64_MAX };
	while (count--) {
		const struct pbft_reply_rec *rec;
		u8 key[5];
		MDB_val v;
		int err;

		pbft_reply_key(key, session, t++);
		err = pbft_store_get(st, st->txn, st->reply, key, sizeof(key), &v);
		if (err && err != -ENOENT)
			return err;
		if (err || v.mv_size <= sizeof(*rec) + PBFT_RESULT_SMALL)
			continue;
		rec = v.mv_data;
		held->bytes += v.mv_size - sizeof(*rec);
		if (le64_to_cpu(rec->t) < held->oldest_t) {
			held->oldest_t = le64_to_cpu(rec->t);
			held->oldest_len = v.mv_size - sizeof(*rec);
		}
	}
	return 0;
}

static int drop_oldest(struct pbft_store *st, struct pbft_holder *h)
{
	struct held held;
	int err = examine(st, h->session, 0, PBFT_CLIENT_WINDOW, &held);

	if (!err && held.oldest_len)
		err = pbft_store_save_reply(st, h->session, held.oldest_t, PBFT_ST_APP_ERROR,
					    PBFT_DROPPED_TEXT, strlen(PBFT_DROPPED_TEXT));
	set_bytes(&st->apply->holders, h, held.oldest_len ? held.bytes - held.oldest_len : 0);
	return err;
}

/* A minute that lies ahead is from before the clocks were corrected, and so counts as old. */
static u32 idle_minutes(const struct pbft_holders *hs, const struct pbft_holder *h)
{
	return max(hs->minute, h->minute) - min(hs->minute, h->minute);
}

/*
 * Within a key, the holder with the highest rank loses a result. Idle ones come first. Deferred
 * results come last, because their client is about to fetch them, whereas it needs a stored reply
 * only after a loss.
 */
static u64 rank(const struct pbft_holders *hs, const struct pbft_holder *h)
{
	const bool idle = idle_minutes(hs, h) > 1, deferred = h->session > PBFT_CLIENT_ID_MAX;

	return (u64)idle << 33 | (u64)!deferred << 32 | h->bytes;
}

/* If a bound is exceeded, return a holder of the key that has most bytes, or else NULL. */
static struct pbft_holder *choose_loser(struct pbft_holders *hs)
{
	const u64 key_max = min_t(u64, hs->bytes_max / 2, PBFT_RESULTS_KEY_MAX);
	struct pbft_holder *loser = hs->holder;

	if (hs->bytes <= key_max)
		return NULL;
	for_each_holder(h, hs)
		if (h->key_bytes > loser->key_bytes ||
		    (h->key_bytes == loser->key_bytes && rank(hs, h) > rank(hs, loser)))
			loser = h;
	return loser->key_bytes > key_max || hs->bytes > hs->bytes_max ? loser : NULL;
}

/*
 * Restore the bounds after @added bytes were stored. Stop at twice as many, so that no single batch
 * has to drop everything that a lowered limit has made excessive.
 */
static int make_room(struct pbft_store *st, u32 added)
{
	struct pbft_holders *hs = &st->apply->holders;
	const u64 before = hs->bytes;
	struct pbft_holder *h;
	int err = 0;

	while (!err && hs->bytes + 2 * added > before && (h = choose_loser(hs)))
		err = drop_oldest(st, h);
	return err;
}

/* Give @session an entry. If none is free, the holder that has been idle longest loses its own. */
static int add_holder(struct pbft_store *st, u32 session, struct pbft_holder **out)
{
	struct pbft_holders *hs = &st->apply->holders;
	struct pbft_holder *h = find(hs, 0) ?: hs->holder + hs->count;
	int err = 0;

	if (h == hs->holder + PBFT_HOLDERS_MAX) {
		h = hs->holder;
		for_each_holder(other, hs)
			h = idle_minutes(hs, other) > idle_minutes(hs, h) ? other : h;
		while (!err && h->session)
			err = drop_oldest(st, h);
	}
	*h = (struct pbft_holder){ .session = session, .key = st->apply->budget.account->key };
	hs->count = max_t(u32, hs->count, h - hs->holder + 1);
	*out = h;
	return err;
}

/* ---- storing results --------------------------------------------------------------- */

/* Account for a result of @bytes that will replace the one in the slot of reply @t. */
static int count_result(struct pbft_store *st, u32 session, u64 t, u32 bytes)
{
	struct pbft_holders *hs = &st->apply->holders;
	struct pbft_holder *h = find(hs, session);
	struct held held;
	u32 kept;
	int err;

	if (h) {
		err = examine(st, session, t, 1, &held);
		kept = h->bytes - min(h->bytes, held.bytes);
	} else if (bytes) {
		/* The other slots may have results from before cluster version 3. */
		err = examine(st, session, t + 1, PBFT_CLIENT_WINDOW - 1, &held) ?:
		      add_holder(st, session, &h);
		kept = held.bytes;
	} else {
		return 0;
	}
	if (err || (kept + bytes == h->bytes && (!bytes || h->minute == hs->minute)))
		return err;
	if (bytes)
		h->minute = hs->minute;
	set_bytes(hs, h, kept + bytes);
	return 0;
}

int pbft_results_save(struct pbft_store *st, u32 session, u64 t, u8 status, const void *data,
		      u32 len)
{
	if (!pbft_batch_has(st, BUDGETS))
		return pbft_store_save_reply(st, session, t, status, data, len);
	if (!pbft_is_limit_id(session))
		st->apply->holders.steps_owed = PBFT_REPLY_AGE_MAX;
	return count_result(st, session, t, counted(len)) ?:
	       pbft_store_save_reply(st, session, t, status, data, len) ?:
	       make_room(st, counted(len));
}

int pbft_results_drop(struct pbft_store *st, u32 session, u64 t, u8 mark)
{
	return count_result(st, session, t, 0) ?:
	       pbft_store_save_reply(st, session, t, PBFT_ST_APP_ERROR | mark, PBFT_DROPPED_TEXT,
				     strlen(PBFT_DROPPED_TEXT));
}

int pbft_results_forget(struct pbft_store *st, u32 client)
{
	struct pbft_holder *h = find(&st->apply->holders, client);

	if (h)
		set_bytes(&st->apply->holders, h, 0);
	return pbft_store_drop_replies(st, client);
}

int pbft_results_erase(struct pbft_store *st, u32 session)
{
	struct pbft_session s;
	bool known;
	int err = pbft_store_load_session(st, session, &s, &known);

	for (u32 slot = 0; !err && known && slot < PBFT_CLIENT_WINDOW; slot++) {
		const struct pbft_reply_rec *rec;
		u8 key[5];
		MDB_val v;

		pbft_reply_key(key, session, slot);
		err = pbft_store_get(st, st->txn, st->reply, key, sizeof(key), &v);
		if (err == -ENOENT) {
			err = 0;
		} else if (!err && v.mv_size > sizeof(*rec)) {
			rec = v.mv_data;
			err = pbft_results_save(st, session, le64_to_cpu(rec->t), PBFT_ST_APP_ERROR, "", 0);
		}
	}
	return err;
}
