// SPDX-License-Identifier: GPL-2.0
/*
 * The membership as part of the replicated state. Its encoding is stored as if it were the saved
 * replies of a reserved client session, so that it is digested, undone and transferred like the
 * rest of the state. st->members is a decoded copy, which is compared with the state before each
 * use.
 */
#include <linux/unaligned.h>

#include "cluster_version.h"
#include "core/base/epoch.h"
#include "core/base/subclient.h"
#include "deferred.h"
#include "execute.h"
#include "recent.h"
#include "store/members_record.h"
#include "store/state_record.h"
#include "waiters.h"

#define RECORD	PBFT_SESSION_MEMBERS

static int no_memory(struct pbft_store *st)
{
	return pbft_store_no_memory(st, "the members");
}

static int damaged(struct pbft_store *st)
{
	return pbft_store_damaged(st, "the list of members cannot be read");
}

/*
 * Get piece @t, counted from 1, of the encoded membership. Each piece is stored as if it were a
 * reply of the reserved session RECORD.
 */
static int get_chunk(struct pbft_store *st, u64 t, MDB_val *v)
{
	const size_t head = sizeof(struct pbft_reply_rec);
	u8 key[5];
	int err;

	pbft_reply_key(key, RECORD, t);
	err = pbft_store_get(st, st->txn, st->reply, key, sizeof(key), v);
	if (err)
		return err;
	if (v->mv_size < head)
		return damaged(st);
	*v = (MDB_val){ v->mv_size - head, (char *)v->mv_data + head };
	return 0;
}

static int load(struct pbft_store *st)
{
	u8 *bytes = malloc(PBFT_MEMBERS_MAX);
	u32 len = 0;
	MDB_val v;
	int err;

	if (!bytes)
		return no_memory(st);
	for (u64 t = 1; !get_chunk(st, t, &v) && v.mv_size && v.mv_size <= PBFT_MEMBERS_MAX - len;
	     t++) {
		memcpy(bytes + len, v.mv_data, v.mv_size);
		len += v.mv_size;
	}
	err = pbft_members_decode(&st->members, bytes, len);
	free(bytes);
	return !err ? 0 : err == -ENOMEM ? no_memory(st) : damaged(st);
}

int pbft_apply_members(struct pbft_store *st)
{
	MDB_val v;
	int err = get_chunk(st, 1, &v);

	if (err == -ENOENT && st->members.now)
		pbft_members_free(&st->members);
	if (err)
		return err == -ENOENT ? 0 : err;
	if (v.mv_size >= PBFT_DIGEST_LEN && pbft_members_match(&st->members, v.mv_data))
		return 0;
	err = load(st);
	if (err != -EIO || !st->awaits_repair)
		return err;
	/* Until the repair the daemon goes by its own files, as it does with an empty database. */
	pbft_members_free(&st->members);
	st->err[0] = 0;
	return 0;
}

int pbft_apply_members_save(struct pbft_store *st)
{
	if (!st->members.changed)
		return 0;
	/*
	 * Invalidate all cached reads and repeat those that wait, because a client may have lost
	 * its access or the epoch may end.
	 */
	pbft_recent_all_changed(st);
	if (st->apply->waiters)
		pbft_waiters_wake_all(st->apply->waiters);
	return pbft_store_put_members(st, &st->members);
}

u64 pbft_apply_epoch_end(const struct pbft_store *st)
{
	const struct pbft_members *m = &st->members;

	return m->now && m->now->cfg.epoch == st->opts.epoch ? m->is.next.end : 0;
}

/*
 * Return the last batch for which the core may send LOGGED replies, which promise a client that its
 * committed operation will execute.
 *
 * There are three limits. The store has space only up to batch @safe_seq. Nothing executes after
 * the epoch's last batch. And while a revoked client's key is still kept, LOGGED replies stop at
 * the batch that revoked the client, because the core may accept later requests under that key
 * although they will not execute.
 *
 * There are none while any client has a role, because the core does not know the rules, and would
 * confirm a write that is then refused.
 */
u64 pbft_apply_max_logged_seq(const struct pbft_store *st, u64 safe_seq)
{
	if (st->members.rules && st->members.rules->n_assigned)
		return 0;
	return pbft_epoch_logged_limit(pbft_apply_epoch_end(st),
				       min(safe_seq, st->members.first_removed ?: safe_seq));
}

/* A cluster that was upgraded, or has got its administrators later, has no first roster yet. */
static int begin_ledger(struct pbft_store *st)
{
	struct pbft_members *m = &st->members;

	if (!m->now || pbft_digest_is_set(&m->ledger.roster) || m->next || !pbft_batch_has(st, LEDGER))
		return 0;
	return pbft_store_found_members(st, m);
}

int pbft_apply_members_batch(struct pbft_store *st, const struct pbft_log_head *head)
{
	return pbft_apply_members(st) ?: begin_ledger(st) ?:
	       pbft_members_batch(&st->members, head) == -ENOMEM ? no_memory(st) :
	       pbft_apply_members_save(st);
}

/*
 * Is @op a membership operation? Return 1, 0 or -errno.
 *
 * If the service is kv and the replicated state has no membership yet, return 1 only for the
 * operation that stores the first membership. All other membership operations then go to the
 * service, which rejects them as older releases do.
 */
int pbft_apply_is_members_op(struct pbft_store *st, const void *op, u32 len)
{
	int ret;

	if (!pbft_is_members_op(op, len))
		return 0;
	if (st->members.now)
		return 1;
	/* The operation lacks the file's text. Refusing it would diverge, so fetch a later state. */
	ret = pbft_members_bootstraps_earlier(st->opts.file, op, len);
	if (ret)
		return ret < 0 ? no_memory(st) :
		       pbft_store_damaged(st, "it lacks the members, and the log begins with an earlier cluster file than this machine has");
	if (!pbft_store_is_kv(st))
		return 1;
	ret = pbft_members_bootstraps(st->opts.file, op, len);
	return ret < 0 ? no_memory(st) : ret;
}

/*
 * Check that a machine that is to become a voter supports the current cluster version
 * (cluster_version.h).
 *
 * The machine declares itself ready by a PBFT_MEMBERS_READY operation. That operation ends with
 * an extra byte: the highest version that the machine supports. If that is missing or too low,
 * refuse @op, name the version needed, and return 1. Otherwise strip the byte and return 0. Return
 * -errno on failure.
 */
static int check_version(struct pbft_op *op)
{
	const u32 len = PBFT_MEMBERS_HEAD + sizeof(struct pbft_members_ready);
	const struct pbft_members_op *m = op->data;
	struct pbft_cluster_version v;
	u8 needed;
	int err;

	if (m->code != PBFT_MEMBERS_READY)
		return 0;
	err = pbft_apply_cluster_version(op->st, &v);
	if (err || !pbft_has_rule(v.active, PACKED))
		return err;
	if (op->len == len + 1 && ((const u8 *)op->data)[len] >= v.active) {
		op->len = len;
		return 0;
	}
	needed = v.active;
	op->result.len = pbft_members_op((void *)op->result.out, 1, &needed, sizeof(needed));
	return 1;
}

static int erase_results(struct pbft_store *st, u32 owner)
{
	const u32 users = pbft_has_subclients(owner) ? PBFT_KEY_USERS : 1;
	int err = 0;

	for (u32 i = 0; !err && i < users; i++) {
		const u32 id = pbft_subclient(owner, i);

		if (pbft_store_key_owner(st, id) == owner)
			err = pbft_results_erase(st, id) ?: pbft_deferred_erase(st, id);
	}
	return err;
}

/*
 * A client that the accepted change @op registers may have the id of a revoked one. Erase the
 * results of that one, which the new client could otherwise fetch, whatever its role.
 */
static int erase_inherited_results(const struct pbft_op *op)
{
	const char *text = (const char *)op->data + PBFT_MEMBERS_HEAD;
	char why[PBFT_REFUSAL_MAX];
	struct pbft_change ch;
	int err = pbft_change_parse(&ch, text, op->len - PBFT_MEMBERS_HEAD, why);
	u64 id;

	if (err)
		err = no_memory(op->st);
	for (u32 i = 0; !err && i < ch.n_steps; i++)
		if (ch.steps[i].kind == pbft_step_kind("client") &&
		    pbft_number_from_text(&id, ch.steps[i].arg[0], U32_MAX))
			err = erase_results(op->st, id);
	pbft_change_free(&ch);
	return err;
}

static int answer_rosters(struct pbft_op *op)
{
	const struct pbft_members_op *request = op->data;
	struct pbft_result piece;
	const int err = pbft_store_get_rosters(op->st, get_unaligned_le32(request->body), &piece);

	if (!err)
		op->result.len = pbft_members_op((void *)op->result.out, 0, piece.data, piece.len);
	return err;
}

static int answer_position(struct pbft_op *op)
{
	const struct pbft_store *st = op->st;
	const __le64 position[] = { cpu_to_le64(st->head.seq + 1), cpu_to_le64(st->used + st->results) };
	const bool allowed = pbft_role_allows_key(op->role, PBFT_ACCESS_READ, "", 0);

	op->result.len = pbft_members_op((void *)op->result.out, 0, position, allowed ? sizeof(position) : 0);
	return 0;
}

static int extend_chain(struct pbft_store *st)
{
	struct buf link = {};

	pbft_members_next_link(&st->members, &link);
	return pbft_store_add_roster(st, &link);
}

int pbft_apply_members_execute(struct pbft_op *op)
{
	struct pbft_store *st = op->st;
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = op->time };
	const struct pbft_members_op *request = op->data;
	struct pbft_members_op *result = (void *)op->result.out;
	int len = pbft_store_enabled_version(st, NULL, &st->members.version) ?: check_version(op);

	if (len)
		return min(len, 0);
	if (request->code == PBFT_MEMBERS_ROSTERS && op->len == PBFT_MEMBERS_HEAD + sizeof(__le32) &&
	    pbft_digest_is_set(&st->members.ledger.roster))
		return answer_rosters(op);
	if (request->code == PBFT_MEMBERS_POSITION && op->len == PBFT_MEMBERS_HEAD &&
	    pbft_digest_is_set(&st->members.ledger.roster))
		return answer_position(op);
	len = pbft_members_execute(&st->members, st->opts.file, op->client, &head, request, op->len,
				   result);
	if (len < 0)
		return no_memory(st);
	op->result.len = len;
	if (request->code == PBFT_MEMBERS_ENDORSE && !result->code && st->members.is.next.end)
		return extend_chain(st) ?: pbft_apply_members_save(st);
	if (request->code == PBFT_MEMBERS_CHANGE && !result->code &&
	    pbft_has_rule(st->members.version, ROLES))
		return erase_inherited_results(op) ?: pbft_apply_members_save(st);
	return pbft_apply_members_save(st);
}
