// SPDX-License-Identifier: GPL-2.0
/*
 * Brings a stopped cluster to PBFT_CONVERTED_VERSION. Each database executes the rest of the log by
 * the rules of its own version, and the new version begins at a checkpoint after that.
 */
#include <sys/stat.h>
#include <unistd.h>

#include "convert.h"
#include "store/offline.h"

static bool is_needed(const struct pbft_replay *r)
{
	bool current = false;

	for_each_stopped(s, r) {
		if (s->usable && s->info.version < PBFT_CONVERTED_VERSION)
			return true;
		current |= s->usable;
	}
	return !current;
}

static int check_room(const struct pbft_replay *r)
{
	for_each_stopped(s, r)
		if (s->db && !access(pbft_path_in(s->db, "data.mdb").s, F_OK) &&
		    !access(pbft_path_in(s->db, PBFT_UNCONVERTED_FILE).s, F_OK))
			return pbft_report(-EEXIST, "%s has " PBFT_UNCONVERTED_FILE " from an earlier conversion. If that has completed, remove data.mdb on the replicas that it has left out, and they fetch the state; otherwise move that file away",
					   s->db);
	return 0;
}

static int convert_copy(struct pbft_replay *r, struct pbft_stopped *s,
			const struct pbft_log_head *base, u64 end)
{
	if (s->info.head.seq < base->seq && !pbft_log_connects(r, s->info.head, base)) {
		pbft_stopped_error(s, 0, "it is at batch %llu, and the journals do not lead from there to batch %llu",
				   (unsigned long long)s->info.head.seq,
				   (unsigned long long)base->seq);
		pbft_leave_out(s);
		return 0;
	}
	snprintf(s->work, sizeof(s->work), "%s/" PBFT_CONVERTED_DIR, s->db);
	pbft_db_remove_copy(s->work);
	if (mkdir(s->work, 0700))
		return pbft_report(-EIO, "%s cannot be created: %m", s->work);
	return pbft_replay_copy(r, s, end, PBFT_CONVERTED_VERSION);
}

/* A voter signs the state at the end of its epoch, and that state must then stay as it is. */
static int check_unsigned(const struct pbft_replay *r, const struct pbft_replayed *outcome, u64 end)
{
	for_each_stopped(s, r)
		if (s->usable && outcome->head.seq < end && s->info.head.seq >= outcome->head.seq)
			return pbft_report(-EBUSY, "%s has reached the end of epoch %u: let the old release begin the next epoch first, or save the data for a new cluster with --rescue",
					   s->db, r->cluster->cfg.epoch);
	return 0;
}

static int convert(struct pbft_replay *r)
{
	const struct pbft_config *cfg = &r->cluster->cfg;
	const struct pbft_replayed *outcome;
	struct pbft_log_head base;
	int rc = check_room(r) ?: pbft_journals_read(r) ?: pbft_log_decide(r, &base);
	u64 end;

	if (rc)
		return rc;
	/*
	 * Nothing has committed more than a window above the base, so no correct replica has voted
	 * more than two windows above it. That includes the replicas whose files we lack.
	 */
	end = base.seq + 2 * cfg->l + cfg->k;
	for_each_stopped(s, r)
		rc = rc ?: s->usable ? convert_copy(r, s, &base, end) : 0;
	if (rc)
		return rc;
	outcome = pbft_decided_outcome(r);
	if (outcome)
		return check_unsigned(r, outcome, end) ?: pbft_install(r, outcome);
	pbft_report_outcomes(r);
	return pbft_report(-ENODATA, "the databases do not decide the state, which takes exactly one digest that more than f of them reach; nothing was changed. Add the other replicas' files, or save the data of those that you trust with --rescue");
}

int pbft_convert(struct pbft_replay *r)
{
	const int finished = pbft_install_finish(r);

	if (finished)
		return min(finished, 0);
	if (is_needed(r))
		return convert(r);
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_bool(o, "converted", false);
		print_json(o);
	} else {
		printf("The databases need no conversion.\n");
	}
	return 0;
}
