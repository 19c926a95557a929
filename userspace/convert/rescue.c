// SPDX-License-Identifier: GPL-2.0
/*
 * A rescue begins at the newest database, and executes the batches that the journals have prepared
 * after it. It never skips a number, and never takes a batch that is only pre-prepared, because
 * either could build a state that no client has seen. Each older database from which the journals
 * lead to the newest one is replayed too, as a check.
 */
#include <signal.h>
#include <unistd.h>

#include "rescue.h"

static const struct pbft_replay *running;

/* The copies have all data of the cluster, so do not leave them behind. */
static void on_signal(int sig)
{
	for_each_stopped(s, running)
		if (s->work[0])
			pbft_db_remove_copy(s->work);
	signal(sig, SIG_DFL);
	raise(sig);
}

static void handle_signals(void (*handler)(int))
{
	static const int signals[] = { SIGHUP, SIGINT, SIGTERM };

	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		if (signal(signals[i], handler) == SIG_IGN)
			signal(signals[i], SIG_IGN);
}

static int replay(struct pbft_replay *r, struct pbft_stopped *s, u64 end)
{
	const char *tmp = getenv("TMPDIR") ?: "/var/tmp";

	snprintf(s->work, sizeof(s->work), "%s/pbft-rescue.XXXXXX", tmp);
	if (!mkdtemp(s->work))
		return pbft_report(-EIO, "cannot make a copy of the database in %s: %m; TMPDIR names another directory",
				   tmp);
	return pbft_replay_copy(r, s, end, 0);
}

static struct pbft_stopped *newest(const struct pbft_replay *r)
{
	struct pbft_stopped *best = NULL;

	for_each_stopped(s, r)
		if (s->usable && (!best || s->info.head.seq > best->info.head.seq))
			best = s;
	return best;
}

/* Return the last batch to execute after @seq. Null batches at the end would change no data. */
static u64 last_batch(struct pbft_replay *r, u64 seq)
{
	u64 end = pbft_log_extend(r, seq, U64_MAX);

	while (end > seq && !pbft_number_of(r, end)->chosen->batch)
		end--;
	return end;
}

static int check_with(struct pbft_replay *r, struct pbft_stopped *s,
		      const struct pbft_stopped *first, u64 end)
{
	if (s->info.head.seq == first->info.head.seq ||
	    pbft_log_connects(r, s->info.head, &first->info.head))
		return replay(r, s, end);
	pbft_stopped_error(s, 0, "it is at batch %llu, and the journals do not lead from there to the state of %s",
			   (unsigned long long)s->info.head.seq, first->db);
	pbft_leave_out(s);
	return 0;
}

/* Where the copies differ, only more than f of them can outvote the rest. */
static int choose(struct pbft_rescue *rescue, const struct pbft_stopped *first)
{
	const struct pbft_replay *r = rescue->r;
	const struct pbft_replayed *decided = pbft_decided_outcome(r);

	for_each_stopped(s, r) {
		if (!s->usable)
			continue;
		if (pbft_same_outcome(&s->outcome, decided ?: &first->outcome)) {
			rescue->source = s;
			continue;
		}
		if (!decided) {
			pbft_report_outcomes(r);
			return pbft_report(-ENODATA, "the databases lead to different states: give - in place of those that you distrust");
		}
		pbft_stopped_error(s, 0, "it leads to another state than the other databases");
		pbft_leave_out(s);
	}
	return 0;
}

static int replay_all(struct pbft_rescue *rescue)
{
	struct pbft_replay *r = rescue->r;
	struct pbft_stopped *first;
	int rc;
	u64 end;

	do {
		first = newest(r);
		if (!first)
			return pbft_report(-ENODATA, "no database is usable, so only an earlier snapshot has the data");
		end = last_batch(r, first->info.head.seq);
		rc = replay(r, first, end);
	} while (!rc && !first->usable);
	for_each_stopped(s, r)
		rc = rc ?: s->usable && s != first ? check_with(r, s, first, end) : 0;
	return rc ?: choose(rescue, first);
}

static int save(struct pbft_rescue *rescue, struct pbft_snap_output *out)
{
	const struct pbft_store_opts opts = {
		.dir = rescue->source->work, .read_only = true, .no_snapshots = true,
		.converts = true,
	};
	char err[PBFT_ERR_MAX];
	struct pbft_store *st = NULL;
	const int rc = pbft_store_open(&st, &opts, err, sizeof(err)) ?:
		       pbft_snap_save(st, NULL, &out->to, &rescue->info, err) ?:
		       pbft_snap_output_commit(out, err);

	pbft_store_close(st);
	return rc ? pbft_report(rc, "%s", err) : 0;
}

int pbft_rescue(struct pbft_rescue *rescue, struct pbft_replay *r, struct pbft_snap_output *out)
{
	int rc;

	*rescue = (struct pbft_rescue){ .r = r };
	running = r;
	handle_signals(on_signal);
	rc = pbft_journals_read(r) ?: replay_all(rescue) ?: save(rescue, out);
	handle_signals(SIG_DFL);
	return rc;
}
