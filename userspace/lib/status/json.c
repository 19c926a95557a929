// SPDX-License-Identifier: GPL-2.0
#include "json.h"
#include "lib/journal/file.h"
#include "lib/util/hex.h"

const struct flag_name status_flags[] = {
	{ PBFT_F_PENDING, "view-change-pending", "pending" },
	{ PBFT_F_MUTE, "mute", "mute" },
	{ PBFT_F_BOUND, "bound", "bound" },
	{ PBFT_F_FETCHING, "fetching-state", "fetching" },
	{ PBFT_F_GENESIS, "genesis", "genesis" },
	{ PBFT_F_ASKING, "asking-others", "asking" },
	{ }
};

const struct flag_name journal_flags[] = {
	{ PBFT_JF_TORN, "torn", "torn" },
	{ PBFT_JF_DAMAGED, "damaged", "damaged" },
	{ PBFT_JF_FAILED, "failed", "failed" },
	{ PBFT_JF_OLD, "old", "old" },
	{ }
};

static void put_flags(struct json_object *o, const struct flag_name *names, u32 flags)
{
	for (; names->flag; names++)
		put_bool(o, names->key, flags & names->flag);
}

static void put_hex(struct json_object *o, const char *key, const u8 *bytes,
		    size_t len)
{
	char text[2 * PBFT_DIGEST_LEN + 1];

	pbft_to_hex(text, bytes, len);
	put_string(o, key, text);
}

static void put_recovery(struct json_object *o, const struct pbft_nl_recovery *r)
{
	put_string(o, "recovery", pbft_nl_recovery_name(r->state));
	if (r->state == PBFT_RECOVERY_NONE)
		return;
	put_json(o, "recovery_scheduled", json_object_new_boolean(r->scheduled));
	put_u64(o, "recovery_seq", r->seq);
	put_u64(o, "pages", r->total);
	put_u64(o, "pages_checked", r->checked);
	put_u64(o, "pages_damaged", r->damaged);
	put_u64(o, "pages_repaired", r->repaired);
	put_u64(o, "recovery_ended", r->ended);
}

struct json_object *status_json(const struct pbft_nl_status *st)
{
	struct json_object *o = json_object_new_object();

	/* The JSON keys are named after the fields of the core's struct pbft_status. */
	put_string(o, "name", st->name);
	put_u64(o, "self", st->self);
	put_string(o, "state", pbft_nl_state_name(st->state));
	if (st->reason[0])
		put_string(o, "reason", st->reason);
	if (st->differs[0])
		put_string(o, "differs", st->differs);
	put_u64(o, "view", st->view);
	put_u64(o, "primary", st->primary);
	put_flags(o, status_flags, st->flags);
	put_u64(o, "h", st->stable);
	put_u64(o, "last_committed", st->committed);
	put_u64(o, "last_exec", st->head.seq);
	put_u64(o, "time", st->head.time);
	put_hex(o, "chain", st->head.chain, sizeof(st->head.chain));
	put_u64(o, "checkpoint", st->checkpoint);
	put_hex(o, "checkpoint_digest", st->checkpoint_digest,
		sizeof(st->checkpoint_digest));
	put_u64(o, "fetch_target", st->fetch_target);
	if (st->fetch_total) {
		put_u64(o, "fetch_done", st->fetch_done);
		put_u64(o, "fetch_total", st->fetch_total);
	}
	put_u64(o, "recover_point", st->recover_point);
	put_u64(o, "recover_view", st->recover_view);
	put_u64(o, "pending_requests", st->pending);
	put_u64(o, "memory", st->memory);
	put_u64(o, "key_id", st->key_id);
	put_recovery(o, &st->recovery);
	return o;
}

struct json_object *counters_json(const struct pbft_nl_counters *cs)
{
	struct json_object *o = json_object_new_object();

	for (u32 i = 0; i < cs->count; i++)
		put_u64(o, cs->c[i].name, cs->c[i].value);
	return o;
}

static struct json_object *journal_json(const struct pbft_nl_journal *j)
{
	struct json_object *o = json_object_new_object();

	put_string(o, "mode", pbft_journal_mode_name(j->mode));
	put_u64(o, "size", j->size);
	put_u64(o, "used", j->used);
	put_u64(o, "records", j->records);
	put_u64(o, "frames", j->frames);
	put_u64(o, "syncs", j->syncs);
	put_u64(o, "bytes", j->bytes);
	put_u64(o, "compactions", j->compactions);
	put_u64(o, "replayed", j->replayed);
	put_flags(o, journal_flags, j->flags);
	return o;
}

struct json_object *replica_json(const struct pbft_nl_instance *in,
				 const struct pbft_diagnosis *why)
{
	struct json_object *o = status_json(&in->st);

	if (why->differs[0] && !in->st.differs[0])
		put_string(o, "differs", why->differs);
	if (why->text[0] || why->differs[0])
		put_string(o, "waits_for", why->text[0] ? why->text : why->differs);
	put_json(o, "journal", journal_json(&in->journal));
	put_json(o, "counters", counters_json(&in->counters));
	return o;
}
