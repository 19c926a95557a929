// SPDX-License-Identifier: GPL-2.0
/* Drops stored results as they age: see result_age.h. */
#include "apply.h"
#include "core/base/quorum.h"
#include "open_clients.h"
#include "result_age.h"
#include "store/state_record.h"

/* Store @rec, which has a result of @len bytes, again with the age @age. */
static int set_age(struct pbft_store *st, u32 session, const struct pbft_reply_rec *rec, u32 len,
		   u32 age)
{
	const u64 t = le64_to_cpu(rec->t);
	const u8 mark = age << PBFT_REPLY_AGE_SHIFT, status = pbft_reply_status(rec) | mark;
	void *copy;
	int err;

	if (age == PBFT_REPLY_AGE_MAX && len)
		return pbft_results_drop(st, session, t, mark);
	/* The record may be in the cache, where the new one replaces it. */
	copy = malloc(len ?: 1);
	if (!copy)
		return pbft_store_no_memory(st, "a result");
	err = pbft_store_save_reply(st, session, t, status, memcpy(copy, rec->data, len), len);
	free(copy);
	return err;
}

/*
 * If the replies are @in_order, each is at least as old as the next. So only the newest of each age
 * is marked, which spares rewriting large ones.
 */
static int age_session(struct pbft_store *st, u32 session, bool in_order)
{
	struct pbft_session s;
	u32 newer = 0;
	bool known;
	int err = pbft_store_load_session(st, session, &s, &known);

	for (u64 back = 1; !err && back < s.next && back <= PBFT_CLIENT_WINDOW; back++) {
		const struct pbft_reply_rec *rec;
		u8 key[5];
		MDB_val v;
		u32 age;

		pbft_reply_key(key, session, s.next - back);
		err = pbft_store_get(st, st->txn, st->reply, key, sizeof(key), &v);
		/* A request of the present batch has no reply yet. */
		if (err == -ENOENT || (!err && v.mv_size < sizeof(*rec))) {
			err = 0;
			continue;
		}
		rec = v.mv_data;
		if (err || le64_to_cpu(rec->t) != s.next - back)
			continue;
		age = (u8)le32_to_cpu(rec->status) >> PBFT_REPLY_AGE_SHIFT;
		if (age == PBFT_REPLY_AGE_MAX && in_order)
			break;
		if (age == PBFT_REPLY_AGE_MAX)
			continue;
		age = max(age + 1, newer);
		if (age > newer || age == PBFT_REPLY_AGE_MAX)
			err = set_age(st, session, rec, v.mv_size - sizeof(*rec), age);
		newer = in_order ? age : 0;
	}
	return err;
}

static int age_results(struct pbft_store *st)
{
	struct buf ids = { 0 };
	int err = pbft_store_list_sessions(st, &ids);

	for (size_t i = 0; !err && i < ids.len / sizeof(u32); i++) {
		const u32 id = ((const u32 *)ids.data)[i];

		if (id <= PBFT_CLIENT_ID_MAX)
			err = pbft_apply_is_limit_client(st, id) ? 0 : age_session(st, id, true);
		else if (pbft_holds_relayed_results(id) ||
			 (id >= PBFT_SESSION_DEFERRED_FIRST && id <= PBFT_SESSION_DEFERRED_LAST))
			err = age_session(st, id, false);
	}
	free(ids.data);
	st->apply->holders.steps_owed -= !!st->apply->holders.steps_owed;
	return err;
}

int pbft_result_steps_get(struct pbft_store *st, union pbft_result_steps *s)
{
	return pbft_state_get_numbers(st, PBFT_SESSION_RESULT_AGE, 0, sizeof(*s), s->number,
				      ARRAY_SIZE(s->number));
}

/* A step needs the vote of a correct replica, whose clock has measured the time. */
int pbft_result_steps_count(struct pbft_op *op, const struct pbft_ballot *b)
{
	union pbft_result_steps s;
	u64 voted = 0;
	int err;

	if (!pbft_batch_has(op->st, RESULT_AGE))
		return pbft_vote_refuse(op);
	err = pbft_result_steps_get(op->st, &s);
	if (err || b->value != s.taken + 1)
		return err;
	pbft_ballot_record(b, &s.epoch, s.vote);
	for (u32 id = 0; id < b->voters->n; id++)
		voted |= (u64)(s.vote[id] == b->value) << id;
	if (pbft_has_survivor(b->voters, voted)) {
		s.taken++;
		err = age_results(op->st);
	}
	return err ?: pbft_state_put_numbers(op->st, PBFT_SESSION_RESULT_AGE, 0, s.number,
					     ARRAY_SIZE(s.number));
}
